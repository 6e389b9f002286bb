package dispatch_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node/dispatch"
)

func TestKEYSListsEachKeyOnceWhileItsSlotIsImported(t *testing.T) {
	withPages(t, nil, func(s *scene) {
		c := s.dial()
		c.do("GET $k991; DEL $k992; SET $k99new v; SELECT 1; SET $k99other v; SELECT 0")

		got := strings.Fields(strings.ReplaceAll(c.do("KEYS $k99*"), s.key, ""))
		slices.Sort(got)
		if want := strings.Fields("99 990 991 993 994 995 996 997 998 999 99new"); !slices.Equal(got, want) {
			t.Errorf("KEYS lists %v, want %v", got, want)
		}
	})
}

func TestKEYSFailsRatherThanMissTheKeysOfAFrozenPreviousOwner(t *testing.T) {
	withPages(t, nil, func(s *scene) {
		s.Net.Pause("a", true)
		defer s.Net.Pause("a", false)

		began := time.Now()
		if got, took := s.dial().do("KEYS $k99*"), time.Since(began); !strings.HasPrefix(got, "-TRYAGAIN slot") || took > dispatch.ServeWait+roundTrip {
			t.Errorf("got %.80q after %v, want TRYAGAIN after %v", got, took, dispatch.ServeWait)
		}
	})
}
