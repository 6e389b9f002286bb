package handoff

import (
	"slices"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/engine"
	"github.com/ringcache/ringcache/internal/resp"
)

// BenchmarkHandover is the time in which nobody serves 1,024 slots that move, without the network.
func BenchmarkHandover(b *testing.B) {
	const slots = 1024
	var nodes [2]*Barrier
	for i := range nodes {
		s := RealSlots(newEngine(b, engine.Options{}))
		b.Cleanup(s.(interface{ Close() }).Close)
		nodes[i] = NewBarrier(Peer{nodeID(i), 1}, s, slots, time.Now)
	}
	for to := 0; b.Loop(); to = 1 - to {
		t := targets([]int{0, 1}, slices.Repeat([]int{to}, slots))
		nodes[1-to].Adopt(t)
		ask := nodes[to].Adopt(t)[0]
		ask.Last = true
		answer, _ := nodes[1-to].Release(requestOf(nodes[to].self, ask))
		w := resp.Writer{Proto: 2}
		answer.Write(&w)
		answer, _ = answerIn(w.Buf)
		nodes[to].Answered(ask, answer)
		nodes[1-to].Taken(nodes[to].self, ask.Ranges)
	}
}
