//go:build integration

package exec

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"testing"
)

// TestIncrByFloatAgainstRedis compares random sums with the x87 results of a
// real server.
func TestIncrByFloatAgainstRedis(t *testing.T) {
	r := startRedis(t, false)
	rng := rand.New(rand.NewPCG(20, 26))
	rounds := 500
	if os.Getenv("RINGCACHE_LONG") == "1" {
		rounds = 4000
	}
	for range rounds {
		a, b := randomNumber(rng), randomNumber(rng)
		r.send(t, []byte("SET"), []byte("f"), []byte(a))
		r.reply(t)
		r.send(t, []byte("INCRBYFLOAT"), []byte("f"), []byte(b))
		want := string(r.reply(t).Str)
		switch want {
		case errNotFloat:
			want = "no float"
		case errNaN:
			want = "no number"
		}
		if got := addText(a, b); got != want {
			t.Fatalf("%s + %s = %s, Redis says %s", a, b, got, want)
		}
	}
}

func randomNumber(rng *rand.Rand) string {
	sign := []string{"", "-", "+"}[rng.IntN(3)]
	switch rng.IntN(7) {
	case 0:
		return fmt.Sprint(rng.Int64())
	case 1:
		return sign + fmt.Sprintf("%d.%d", rng.IntN(1000), rng.IntN(1000000))
	case 2:
		return sign + fmt.Sprintf("%d.%d%019d", rng.IntN(10), rng.Int64(), rng.Int64())
	case 3:
		return sign + fmt.Sprintf("%d.%de%d", rng.IntN(10), rng.Int64(), rng.IntN(10000)-5000)
	case 4:
		return sign + fmt.Sprintf("%d.%de%d", rng.IntN(10), rng.Int64(), rng.IntN(40)-20)
	case 5:
		return sign + fmt.Sprintf("0x%x.%xp%d", rng.Uint64(), rng.Uint64(), rng.IntN(33200)-16600)
	default:
		return fmt.Sprintf("%g", math.Float64frombits(rng.Uint64()))
	}
}
