package clustertest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

func TestUnreadCollectionsAreReportedOnlyIfTheyCostHits(t *testing.T) {
	const hashes, readsPerRound = 600, 700
	value := strings.Repeat("v", 8000)

	for name, load := range map[string]struct {
		rows         int
		readsHashes  bool
		wantsFinding bool
	}{
		"rows are crowded out": {rows: readsPerRound, wantsFinding: true},
		"rows fit":             {rows: 100},
		"no row is read twice": {rows: 1 << 30},
		"the hashes are read":  {rows: readsPerRound, readsHashes: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				a := s.Open("a", func(o *node.Options) { o.MaxMemory = 8 << 20 }, "a:7001").Node
				if err := a.Start(t.Context()); err != nil {
					t.Fatal(err)
				}
				s.Settled(everySlot()...)
				for i := range hashes {
					s.Do("a", "HSET", fmt.Sprint("old:", i), "data", value[:4000], "more", value[:3000])
				}

				for i := range 5 * readsPerRound {
					key := fmt.Sprint("row:", i%load.rows)
					if _, err := a.Get(t.Context(), key); err != nil {
						s.Do("a", "SET", key, value)
					}
					if load.readsHashes {
						s.Do("a", "HLEN", fmt.Sprint("old:", i%hashes))
					}
					if i%readsPerRound == 0 {
						pass(30 * time.Second)
					}
				}

				var events resp.Writer
				events.Value(s.Do("a", "RING", "EVENTS", "1000"))
				if strings.Contains(string(events.Buf), string(event.SparedUnread)) != load.wantsFinding {
					t.Errorf("want a report: %v; the engine has %+v", load.wantsFinding, a.Engine().Stats())
				}
			})
		})
	}
}
