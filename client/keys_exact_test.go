package client_test

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/client"
)

type tenantDay struct {
	time.Time
	Tenant string
}

var someDay = time.Date(2027, 1, 9, 0, 0, 0, 0, time.UTC)

// spelt checks the name under which the cache "c" stores a key.
func spelt[K comparable](w *world, key K, want string) {
	w.Helper()
	name, err := typed(w, client.CacheOptions[K, int]{}).Key(key)
	w.ok(err)
	w.equal(fmt.Sprintf("the name of a %T", key), name, want)
}

type ownText struct{ a, b string }

func (o ownText) MarshalText() ([]byte, error) { return []byte(o.a + "/" + o.b), nil }

// A key whose name changes goes cold, and misses the invalidations of processes that run the release before.
func TestSoundKeysKeepTheirSpelling(t *testing.T) {
	type (
		name     string
		onlyTime struct{ time.Time }
		named    struct {
			Day    time.Time
			Tenant string
		}
		nested struct {
			At tenantDay
			N  int
		}
	)

	inWorld(t, 1, func(w *world) {
		spelt(w, "a#b:{c}", "c:a#b:{c}")
		spelt(w, name("ann"), "c:ann")
		spelt(w, -7, "c:-7")
		spelt(w, uint8(7), "c:7")
		spelt(w, someDay.In(time.FixedZone("", 3600)), "c:2027-01-09T00:00:00Z")
		spelt(w, &someDay, "c:2027-01-09T00:00:00Z")
		spelt(w, netip.IPv6Loopback(), "c:::1")
		spelt(w, ownText{"x", "y"}, "c:x/y")
		spelt(w, onlyTime{someDay}, "c:2027-01-09T00:00:00Z")
		spelt(w, &onlyTime{someDay}, "c:2027-01-09T00:00:00Z")
		spelt(w, named{someDay, "#a"}, "c:Day=2027-01-09T00%3A00%3A00Z:Tenant=#a")
		spelt(w, nested{tenantDay{someDay, "a"}, 1}, "c:At.Tenant=a:At.Time=2027-01-09T00%3A00%3A00Z:N=1")
	})
}

func TestEveryFieldBesideAnEmbeddedTextIsPartOfTheKey(t *testing.T) {
	type wrapped struct{ tenantDay }

	inWorld(t, 1, func(w *world) {
		spelt(w, "#go", "c:#go")
		spelt(w, tenantDay{someDay, "a"}, "c:Tenant=a:Time=2027-01-09T00%3A00%3A00Z")
		spelt(w, &tenantDay{someDay, "a"}, "c:Tenant=a:Time=2027-01-09T00%3A00%3A00Z")
		spelt(w, wrapped{tenantDay{someDay, "a"}}, "c:tenantDay.Tenant=a:tenantDay.Time=2027-01-09T00%3A00%3A00Z")

		_, err := typed(w, client.CacheOptions[*tenantDay, int]{}).Key(nil)
		w.matches(err, client.ErrConfig)

		load := func(_ context.Context, k tenantDay) (string, error) { return k.Tenant, nil }
		reports := typed(w, client.CacheOptions[tenantDay, string]{Loader: client.LoaderFunc[tenantDay, string](load)})
		for _, tenant := range []string{"alpha", "beta"} {
			got, err := reports.Get(w.Context(), tenantDay{someDay, tenant})
			w.ok(err)
			w.equal("the report", got, tenant)
			pass(10 * ms)
		}
	})
}

func TestLogShowsOnlyThePrefixOfAKey(t *testing.T) {
	const secret = "wXyzSecretToken"

	inWorld(t, 1, func(w *world) {
		raw := w.connect(client.Options{})
		c := w.cacheOn(raw, options{Name: "session", Tags: func(key string) []string { return []string{key} }})

		w.rows.Store(secret, errors.New("no row for "+secret))
		c.Get(w.Context(), secret)
		c.Set(w.Context(), secret, noise(1, 300<<10))
		w.Refuse()
		c.Get(w.Context(), secret+strings.Repeat("é\"", 40))
		c.InvalidateTags(w.Context(), secret)
		c.Invalidate(w.Context(), secret)
		raw.Close()

		for _, line := range []string{"could not load", "too large", "policy applies", "closed with failed deletes", "key=session:*"} {
			w.equal("the log has "+line, w.log.count(line) > 0, true)
		}
		if w.log.count(secret) > 0 {
			w.Errorf("the log has the whole key, want only its prefix:\n%s", w.log.b.String())
		}
	})
}

func TestCloseReturnsLostInvalidationsWithoutAnyOption(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		raw := w.connect(client.Options{})
		c := w.cacheOn(raw, options{})
		w.ok(w.connect(client.Options{}).Close())

		w.Refuse()
		w.matches(c.Invalidate(w.Context(), "k"), client.ErrDeletePending)
		w.matches(raw.Close(), client.ErrDeleteLost)
		w.equal("warnings", w.log.count("closed with failed deletes"), 1)
	})
}
