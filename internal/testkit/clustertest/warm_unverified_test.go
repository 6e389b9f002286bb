package clustertest

import (
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
)

// With serve-unverified, a and b stop, c deletes a key and stops too. Each of the two was running
// before the other stopped, but neither was there for the delete.
func TestUnverifiedFilesConfirmedEachOtherAndNeverFaded(t *testing.T) {
	for name, tc := range map[string]struct {
		back  []string
		fades bool
	}{
		"c stays away": {[]string{"a", "b"}, true},
		"c returns":    {[]string{"a", "b", "c"}, false},
	} {
		dir := t.TempDir()
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				s.Change = func(o *node.Options) { o.ServeUnverified = true }
				names := []string{"a", "b", "c"}
				for _, name := range names {
					openWarm(t, s, name, dir, "a")
				}
				s.Settled(everySlot()...)
				fill(t, s, s.Nodes...)
				key := keyOf(placedAt(t, s, "a"))
				wantText(t, s.Do("a", "SET", key, "old"), "OK")
				pass(time.Second) // a witness must have started clearly before the stop

				for _, name := range names {
					if name == "c" {
						s.Do("c", "DEL", key)
					}
					s.Kill(name)
					s.Rumours.Forget(s.ID(name))
					pass(2 * time.Second)
				}
				for _, name := range tc.back {
					openWarm(t, s, name, dir, "a")
					pass(2 * time.Second)
				}
				pass(15 * time.Second)
				for _, name := range tc.back {
					if fading := s.Get(name).Node.Barrier().Counts().Fading; fading > 0 != tc.fades {
						t.Errorf("%d slots of %s fade", fading, name)
					}
				}
				if v := s.Do("a", "GET", key); v.IsNull() == tc.fades {
					t.Errorf("the deleted key is %q", v.Text())
				}
			})
		})
	}
}
