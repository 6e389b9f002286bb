package dispatch_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/ring"
)

func TestScanGivesEveryKeyAndNoEmptyPageWhileALargeSlotIsImported(t *testing.T) {
	const keys = 5000
	padding := strings.Repeat("k", 900) // so that the names have more than 4 MiB

	fill := func(_ *scene, at client) {
		for i := range keys {
			at.send("SET", fmt.Sprint("$k", padding, i), "v")
		}
	}

	// By so many pages the import has ended: in the part at the previous owner, in the part here, or never.
	for _, endsAt := range []int{2, 6, -1} {
		t.Run(fmt.Sprint(endsAt), func(t *testing.T) {
			play(t, setup{importing: true, fill: fill}, func(s *scene) {
				c := s.dial()
				for i := 1; i < keys; i += 5 {
					c.send("GET", fmt.Sprint("$k", padding, i))
				}
				c.want("DEL $k $ksecond", "2")

				slot := uint64(ring.SlotString(s.key))
				seen := map[string]bool{}
				for page, cursor := 0, slot<<32; cursor>>32 == slot; page++ {
					if page == endsAt {
						s.b.Transfer().SetPaused(false)
						time.Sleep(time.Second)
					}

					words := strings.Fields(c.do(fmt.Sprintf("SCAN %d WITHSLOTS", cursor)))
					cursor, _ = strconv.ParseUint(words[0], 10, 64)
					names := 0
					for _, word := range words {
						if strings.HasPrefix(word, s.key) {
							seen[word] = true
							names++
						}
					}
					if (names == 0 && cursor>>32 == slot) || page > 100 {
						t.Fatalf("page %d has %d keys, want some in each, and an end", page, names)
					}
				}

				if len(seen) != keys {
					t.Errorf("the scan has given %d keys, want %d", len(seen), keys)
				}
			})
		})
	}
}
