package expired

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/glob"
)

func TestAListingDropsWhatItWouldHaveShown(t *testing.T) {
	b := newBed(t, 8<<20)

	for _, pattern := range []string{"*", "a", "a**", "a?", "*b", "a[bc]*", `a\*`, "b*", ""} {
		for _, key := range []string{"a", "ab", "a*", "acb"} {
			b.load([]byte(key), []byte("v"), 10, true)
			b.Listed(0, []byte("*")) // it is shown, and not deleted
			b.now += 11
			b.Listed(1, []byte("*"))
			b.Listed(0, []byte(pattern))

			if _, kept := b.read([]byte(key)); kept == glob.Match(pattern, key) {
				t.Errorf("%q after a listing of %q: kept %v", key, pattern, kept)
			}
		}
	}
}

func TestAFloodOfListingsForgetsNoneAndSparesOtherKeys(t *testing.T) {
	b := newBed(t, 8<<20)
	page := []byte("page:1")
	keys := []string{"other:1", strings.Repeat("x", 2*maxMatched)}
	for i := range 3 * maxListings {
		keys = append(keys, fmt.Sprint("user:", i, ":"))
	}

	b.load(page, page, 10, true)
	for _, key := range keys {
		b.load([]byte(key), page, 10, true)
	}

	b.now += 11
	for _, key := range keys {
		b.Listed(0, []byte(key+"*"))
	}

	for _, key := range keys {
		if _, kept := b.read([]byte(key)); kept {
			t.Fatalf("%.20s was kept", key)
		}
	}
	if _, kept := b.read(page); !kept || len(b.listings.all) > maxListings {
		t.Errorf("the page is kept: %v; %d listings", kept, len(b.listings.all))
	}

	if allocs := testing.AllocsPerRun(10, func() { b.Listed(0, page) }); allocs > 0 {
		t.Errorf("a further page of a scan allocates %v times", allocs)
	}
}
