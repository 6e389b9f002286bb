package handoff

import (
	"slices"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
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
		nodes[1-to].Taken(Export{nodes[to].self, ask.ID}, ask.Ranges, nil)
	}
}

// BenchmarkTakeover is how long the barrier is busy when the copies of 4,096 slots become their content.
func BenchmarkTakeover(b *testing.B) {
	const slots = 4096
	s := RealSlots(newEngine(b, engine.Options{}))
	before, after := targets([]int{0, 1}, slices.Repeat([]int{1}, slots)), targets([]int{0}, make([]int, slots))
	for b.Loop() {
		b.StopTimer()
		node := NewBarrier(Peer{nodeID(0), 1}, s, slots, time.Now)
		node.Adopt(before)
		node.Release(Request{From: before.Members[1], Ask: 1, Ranges: []Range{{First: 0, Last: slots - 1}}, Last: true})
		for slot := range uint16(slots) {
			node.Follow(before.Members[1], slot, historyOf(before.Members[1], node.stamp()), false)
		}
		b.StartTimer()
		node.Adopt(after)
		b.StopTimer()
		node.Retire()
		if node.Counts().TakenOver != slots {
			b.Fatalf("%+v", node.Counts())
		}
		b.StartTimer()
	}
}
