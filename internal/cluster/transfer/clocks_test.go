package transfer

import (
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

func TestSlowAnswerIsNoOtherClock(t *testing.T) {
	var tr Transfer
	for its, differs := range map[int64]bool{50_000: true, 100_000: false, 115_000: false, 121_000: false, 150_000: true} {
		tr.NoteClock(topology.NodeID{1}, its, 100_000, 120_000)
		if got := tr.skews.redater(topology.NodeID{1}, engine.TypeHash) != nil; got != differs {
			t.Errorf("at %d, deadlines are moved: %v", its, got)
		}
	}
}
