package protect

import (
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/keyclass"
)

func TestOfferedClassFitsItsKeyAndShowsNoID(t *testing.T) {
	for name, want := range map[string]string{
		"session:9f86d081884c7d659a2feaa0c55ad015":               "session:*",
		"sess:abc-def_ghi:cart":                                  "sess:*",
		"app1:v2:session:onlyletters:flash":                      "app1:v2:session:*",
		"PHPREDIS_SESSION:k3j4h5g6f7d8s9a0q1w2e3r4t5":            "PHPREDIS_SESSION:*",
		":1:django.contrib.sessions.cacheabcdefghijklmnopqrstuv": ":1:django.contrib.sessions.*",
		"cart:QwErTyUiOpAsDfGhJkLz:items":                        "cart:*",
		"cart:Qw-ErTyUiOpAsDfGhJkLz:items":                       "cart:*",
		"user:9f86d081884c:session:1":                            "user:*",
		"price_17":                                               "price_*",
		"it's\x1b[2J;:session:1":                                 `"it's\x1b[2J\x3b:session:"*`,
		dbkey.NameString(3, "cart:17"):                           `db3:"cart:"*`,
		"9f86d081884c7d659a2feaa0c55ad015:session:1":             "",
		":1:17": "",
		"":      "",
	} {
		p, ok := classPrefix(name)
		if !ok && want == "" {
			continue
		}

		classes, err := keyclass.ParseAll([]string{classFor(p.String())})
		if !ok || p.String() != want || err != nil || !classes[0].Patterns[0].Matches(name) {
			t.Errorf("%q gets %s (%t, %v), want %s", name, p, ok, err, want)
		}
	}
}

func TestOfferedClassHalvedTheQuotaOfTheSessions(t *testing.T) {
	classes, err := keyclass.ParseAll([]string{"sessions high sess:*", classFor("price:*")})
	if err != nil {
		t.Fatal(err)
	}

	room := keyclass.Room{Memory: 100 << 20, ReplicaShare: 0.25, Replicas: 1}
	before := room.Quota(classes[:1], 0, false)
	for _, replicas := range []bool{false, true} {
		if after := room.Quota(classes, 0, replicas); after < before {
			t.Errorf("the quota fell from %d to %d (for replicas: %t)", before, after, replicas)
		}
	}
}
