package protect

import (
	"math/rand/v2"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

func TestShapeOf(t *testing.T) {
	for key, want := range map[string]string{
		"": "", "home": "home", "user17": "user<id>", ":1:product_7": ":1:product_<id>", "shop:v2:{u:17}:cart": "shop:v2:{u:<id>}:cart",
		"s:123e4567-beef-12d3-a456-426614174000:x": "s:<token>:x", "ip:10.0.0.1": "ip:<id>",
		":1:views.decorators.cache.cache_page..GET.a1.b2": ":1:views.decorators.cache.<token>",
	} {
		if got := shapeOf(key); got != want {
			t.Errorf("%q: %s, want %s", key, got, want)
		}
	}
}

// checkShape checks that the pattern for a key fits it, and that the census finds it under that pattern.
func checkShape(t *testing.T, key string) {
	key = key[:min(len(key), maxName)]
	if !dbkey.Plain(key) {
		return
	}
	p := patternOf(key, len(key))
	if !p.Matches(key) || !prefixOf(key).Matches(key) || !reachOf(p).covers(&usage{Shape: shapeOf(key), Example: key}) {
		t.Fatalf("%q has the shape %q, the pattern %s and the prefix %s", key, shapeOf(key), p, prefixOf(key))
	}
}

func TestPatternsFitTheirKeys(t *testing.T) {
	const alphabet = "av19xF:_-.\xe4"
	random := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		key := make([]byte, random.IntN(1+random.IntN(2*maxName)))
		for i := range key {
			key[i] = alphabet[random.IntN(len(alphabet))]
		}
		checkShape(t, string(key))
	}
}

func FuzzShape(f *testing.F) {
	f.Add(":1:user_17.a1-b2:cart")
	f.Fuzz(checkShape)
}
