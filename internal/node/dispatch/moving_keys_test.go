package dispatch_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/ring"
)

func TestNoCommandTakesAKeyAtASlowPreviousOwnerForAbsent(t *testing.T) {
	for command, want := range map[string]string{
		"GET $k": "old", "GETDEL $k": "old", "MGET $k $ksecond": "old old", "STRLEN $k": "3", "EXISTS $k": "1", "TOUCH $k": "1",
		"TYPE $k": "string", "DEL $k": "1", "UNLINK $k $ksecond": "2", "EXPIRE $k 5": "1", "DBSIZE": "2",
	} {
		t.Run(command, func(t *testing.T) {
			play(t, setup{importing: true}, func(s *scene) {
				s.Net.Distance("a", "b", 150*time.Millisecond)
				s.dial().want(command, want)
			})
		})
	}
}

func TestCommandsFailRatherThanMissTheKeysOfAFrozenPreviousOwner(t *testing.T) {
	for _, command := range []string{"GET $k", "DEL $k", "DBSIZE", "RANDOMKEY", "SCAN $slot"} {
		t.Run(command, func(t *testing.T) {
			play(t, setup{importing: true}, func(s *scene) {
				s.Net.Pause("a", true)
				defer s.Net.Pause("a", false)

				if got := s.dial().do(strings.ReplaceAll(command, "$slot", s.cursor())); !strings.HasPrefix(got, "-TRYAGAIN slot") {
					t.Errorf("got %.80q, want TRYAGAIN", got)
				}
			})
		})
	}
}

func TestKeysOnBothNodesOfAMoveCountOnce(t *testing.T) {
	withPages(t, nil, func(s *scene) {
		c := s.dial()
		before := c.do("DBSIZE")
		c.do("GET $k1; SET $k2 v; DEL $k3; SET $knew v; SELECT 1; SET $kother v; SELECT 0")
		c.want("DBSIZE", before)

		s.b.Transfer().SetPaused(false)
		time.Sleep(time.Minute)
		c.want("DBSIZE", before)
	})
}

func TestRandomKeyFindsAKeyThatHasNotArrived(t *testing.T) {
	play(t, setup{importing: true}, func(s *scene) {
		if got := s.dial().do("RANDOMKEY"); !strings.HasPrefix(got, s.key) {
			t.Errorf("got %q, want a key of the moving slot", got)
		}
	})
}

func TestAClientsScanGivesEveryKeyWhenEverTheImportEnds(t *testing.T) {
	const keys = 5000
	padding := strings.Repeat("k", 900) // so that the slot has to be listed in pages

	fill := func(_ *scene, at client) {
		for i := range keys {
			at.send("SET", fmt.Sprint("$k", padding, i), "v")
		}
	}

	for _, endsAt := range []int{2, 6, -1} {
		t.Run(fmt.Sprint(endsAt), func(t *testing.T) {
			play(t, setup{importing: true, fill: fill}, func(s *scene) {
				c := s.dial()
				for i := 1; i < keys; i += 5 {
					c.send("GET", fmt.Sprint("$k", padding, i))
				}

				seen := map[string]bool{}
				cursor := s.cursor()
				for page := 0; (page == 0) || (cursor != "0"); page++ {
					if page == endsAt {
						s.b.Transfer().SetPaused(false)
						time.Sleep(time.Second)
					}

					words := strings.Fields(c.do("SCAN " + cursor))
					if isError(words[0]) {
						t.Fatalf("page %d is %q, want keys", page, words)
					}

					cursor = words[0]
					for _, key := range words[1:] {
						seen[key] = true
					}
				}

				if len(seen) != keys+2 {
					t.Errorf("the scan has given %d keys, want %d", len(seen), keys+2)
				}
			})
		})
	}
}

// cursor is where a scan reaches the slot of $k.
func (s *scene) cursor() string { return fmt.Sprint(uint64(ring.SlotString(s.key)) << 32) }
