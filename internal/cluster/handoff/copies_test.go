package handoff

import (
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// copySlots is an engine with as much of content as matters here.
type copySlots struct {
	bitSlots
	spare   []bool
	content []int // 0: none
}

func (s *copySlots) SetServing(slot uint16, on bool) {
	s.on[slot] = on
	if on {
		s.spare[slot] = false
	}
}
func (s *copySlots) SetReplica(slot uint16, on bool) { s.spare[slot] = on && !s.on[slot] }
func (s *copySlots) Keys(slot uint16) int64          { return int64(s.content[slot]) }
func (s *copySlots) DropSlot(slot uint16, why Reason) {
	s.content[slot] = 0
	s.bitSlots.DropSlot(slot, why)
}

func (s *copySlots) RemoveKeys(slot uint16, keys [][]byte) {
	if len(keys) > 0 {
		s.content[slot] = 0
	}
}

func newCopySlots(n int) *copySlots {
	return &copySlots{bitSlots: *newBitSlots(n), spare: make([]bool, n), content: make([]int, n)}
}

// copied is a node 0 with a copy of slot 0, which node 1 serves.
func copied(t *testing.T) (*Barrier, *copySlots, *time.Time) {
	t.Helper()
	now := time.Unix(1, 0)
	s := newCopySlots(1)
	b := NewBarrier(Peer{nodeID(0), 1}, s, 1, func() time.Time { return now })
	b.Adopt(targets([]int{0, 1, 2}, []int{1}))
	if why := b.AcceptCopies(Peer{nodeID(1), 1}, 0, false); why != "" {
		t.Fatal(why)
	}
	s.content[0] = 7
	return b, s, &now
}

// release asks a node for slot 0 in the name of a process.
func release(b *Barrier, asker Peer, last bool) {
	b.Release(Request{From: asker, Ranges: []Range{{First: 0, Last: 0}}, Last: last})
}

// agreementOf returns that of a member which has served some slots, and cannot list what has changed in them.
func agreementOf(b *Barrier, member topology.NodeID, served []Range) Answer {
	branch := reconcile.Unknown(Peer{member, 1}.Process(), b.millis())
	branch.Live = true
	branch.Entries = 1 << 32

	inventory := new(reconcile.Inventory)
	for slot := range SlotsOf(served) {
		inventory.Parts = append(inventory.Parts, reconcile.Part{Slot: slot, Branch: branch})
	}

	return Answer{Agreed: true, Inventory: inventory}
}

// agreeAll gives node 0 the agreement of everybody that it asks.
func agreeAll(b *Barrier, served []Range) {
	for _, p := range b.pending {
		b.Answered(p.Ask, agreementOf(b, p.To, served))
	}
}

func TestCopiesBecomeContent(t *testing.T) {
	all := []Range{{First: 0, Last: 0}}
	for _, tc := range []struct {
		name string
		do   func(b *Barrier, now *time.Time)
		keep bool
	}{
		{"the owner dies", func(b *Barrier, _ *time.Time) {
			b.Adopt(targets([]int{0, 2}, []int{0}))
			agreeAll(b, nil)
		}, true},
		{"everybody else dies", func(b *Barrier, _ *time.Time) { b.Adopt(targets([]int{0}, []int{0})) }, true},
		{"the owner gives the slot up and lives", func(b *Barrier, _ *time.Time) {
			b.Adopt(targets([]int{0, 1, 2}, []int{0}))
			agreeAll(b, nil)
		}, false},
		{"the owner gives the slot up and dies before it is opened", func(b *Barrier, _ *time.Time) {
			b.Adopt(targets([]int{0, 1, 2}, []int{0}))
			for _, p := range b.pending {
				if p.To == nodeID(1) {
					b.Answered(p.Ask, agreementOf(b, p.To, all))
				}
			}
			b.Adopt(targets([]int{0, 2}, []int{0}))
			agreeAll(b, nil)
		}, false},
		{"the owner gives the slot up, its answer is lost, and it is gone before it is opened", func(b *Barrier, _ *time.Time) {
			b.Adopt(targets([]int{0, 1, 2}, []int{0}))
			for _, p := range b.pending {
				if p.To == nodeID(1) {
					a := agreementOf(b, p.To, all)
					a.Exports = []ExportedSlots{{p.Ask.ID, all}} // of the question before
					b.Answered(p.Ask, a)
				}
			}
			b.Adopt(targets([]int{0, 2}, []int{0}))
			agreeAll(b, nil)
		}, false},
		{"the owner dies while it is asked", func(b *Barrier, _ *time.Time) {
			b.Adopt(targets([]int{0, 1, 2}, []int{0}))
			b.Adopt(targets([]int{0, 2}, []int{0}))
			agreeAll(b, nil)
		}, true},
		{"somebody else served it too, so they fade", func(b *Barrier, _ *time.Time) {
			b.Adopt(targets([]int{0, 2}, []int{0}))
			agreeAll(b, all)
		}, true},
		{"somebody else may have served it", func(b *Barrier, now *time.Time) {
			b.Adopt(targets([]int{0, 1, 2}, []int{2}))
			release(b, Peer{nodeID(2), 1}, true)
			*now = now.Add(time.Hour)
			b.Adopt(targets([]int{0}, []int{0}))
		}, false},
		{"somebody else was promised it, with a preparing question", func(b *Barrier, _ *time.Time) {
			b.Adopt(targets([]int{0, 2}, []int{2}))
			release(b, Peer{nodeID(2), 1}, false)
			b.Adopt(targets([]int{0}, []int{0}))
		}, false},
		{"somebody else prepared to take it from an owner that was dead already", func(b *Barrier, _ *time.Time) {
			b.Adopt(targets([]int{0, 1, 2}, []int{2}))
			release(b, Peer{nodeID(2), 1}, false)
			b.Adopt(targets([]int{0}, []int{0}))
		}, true},
		{"somebody else asked in vain", func(b *Barrier, _ *time.Time) {
			release(b, Peer{nodeID(2), 1}, true) // the targets name node 1
			b.Adopt(targets([]int{0, 2}, []int{0}))
			agreeAll(b, nil)
		}, true},
		{"the owner itself asked again", func(b *Barrier, _ *time.Time) {
			release(b, Peer{nodeID(1), 1}, true)
			b.Adopt(targets([]int{0}, []int{0}))
		}, true},
		{"the owner has restarted and asked", func(b *Barrier, _ *time.Time) {
			release(b, Peer{nodeID(1), 2}, true) // before the news of it
			b.Adopt(targets([]int{0}, []int{0}))
		}, false},
		{"who asked did not say which process it is", func(b *Barrier, _ *time.Time) {
			release(b, Peer{ID: nodeID(1)}, true)
			b.Adopt(targets([]int{0}, []int{0}))
		}, false},
		{"this node has left", func(b *Barrier, _ *time.Time) { b.Retire() }, false},
		{"the owner ended it", func(b *Barrier, _ *time.Time) {
			b.EndCopies(Peer{nodeID(1), 1}, 0)
			b.Adopt(targets([]int{0}, []int{0}))
		}, false},
		{"another process ended its own", func(b *Barrier, _ *time.Time) {
			b.EndCopies(Peer{nodeID(1), 2}, 0)
			b.Adopt(targets([]int{0}, []int{0}))
		}, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b, s, now := copied(t)
			tc.do(b, now)
			if kept := s.content[0] == 7; kept != tc.keep {
				t.Errorf("kept: %v", kept)
			}
			if _, tagged := b.copies.Of(0); tagged || s.spare[0] {
				t.Errorf("the slot has still a copy, spare %v", s.spare[0])
			}
			if want := b2i(tc.keep); b.counts.TakenOver != want {
				t.Errorf("%d slots were taken over, want %d", b.counts.TakenOver, want)
			}
		})
	}
}

func b2i(b bool) int {
	if b {
		return 1
	}
	return 0
}

func TestAcceptCopies(t *testing.T) {
	owner := Peer{nodeID(1), 1}
	for _, tc := range []struct {
		name string
		do   func(b *Barrier, now *time.Time)
		from Peer
		why  string
	}{
		{"again, from nothing", func(*Barrier, *time.Time) {}, owner, ""},
		{"from somebody else", func(*Barrier, *time.Time) {}, Peer{nodeID(2), 1}, "another process owns"},
		{"from an earlier process", func(*Barrier, *time.Time) {}, Peer{nodeID(1), 0}, "another process owns"},
		{"of what is served here", func(b *Barrier, _ *time.Time) {
			b.Adopt(targets([]int{0}, []int{0}))
			b.Adopt(targets([]int{0, 1}, []int{1}))
		}, owner, "this node serves"},
		{"promised just now", func(b *Barrier, now *time.Time) {
			b.Adopt(targets([]int{0, 1, 2}, []int{2}))
			release(b, Peer{nodeID(2), 1}, true)
			b.Adopt(targets([]int{0, 1, 2}, []int{1}))
			*now = now.Add(copyHold - time.Millisecond)
		}, owner, "may be about to serve"},
		{"promised for long", func(b *Barrier, now *time.Time) {
			b.Adopt(targets([]int{0, 1, 2}, []int{2}))
			b.Release(Request{From: Peer{nodeID(2), 1}, Ranges: slot0, Last: true, Long: true})
			release(b, Peer{nodeID(2), 1}, true)
			b.Adopt(targets([]int{0, 1, 2}, []int{1}))
			*now = now.Add(longAgreementLife)
		}, owner, "may be about to serve"},
		{"promised some time ago", func(b *Barrier, now *time.Time) {
			b.Adopt(targets([]int{0, 1, 2}, []int{2}))
			release(b, Peer{nodeID(2), 1}, true)
			b.Adopt(targets([]int{0, 1, 2}, []int{1}))
			*now = now.Add(copyHold)
		}, owner, ""},
		{"promised to the owner itself", func(b *Barrier, _ *time.Time) { release(b, Peer{nodeID(1), 1}, true) }, owner, ""},
		{"restored", func(b *Barrier, _ *time.Time) {
			b.Restore(&reconcile.Inventory{Parts: []reconcile.Part{{}}}, Previous{})
		}, owner, "before an absence"},
		{"retired", func(b *Barrier, _ *time.Time) { b.Retire() }, owner, "no place"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b, s, now := copied(t)
			tc.do(b, now)
			why := b.AcceptCopies(tc.from, 0, false)
			if (why == "") != (tc.why == "") || !strings.Contains(why, tc.why) {
				t.Fatalf("%q", why)
			}
			if of, ok := b.copies.Of(0); why == "" && (!ok || of != tc.from || !s.spare[0] || s.content[0] != 0) {
				t.Errorf("copies of %v, spare %v, content %d", of, s.spare[0], s.content[0])
			}
		})
	}
}

func TestRefillsRanWhileClientsWaitedForARestart(t *testing.T) {
	other := Peer{nodeID(1), 1}
	b := NewBarrier(Peer{nodeID(0), 1}, newCopySlots(2), 2, func() time.Time { return time.Unix(1, 0) })
	b.o.Steady = func(Peer) bool { return true }
	b.Restore(&reconcile.Inventory{Parts: []reconcile.Part{{}}}, Previous{})

	asks := b.Adopt(targets([]int{0, 1}, []int{0, 1}))
	if b.AcceptCopies(other, 1, false) == "" {
		t.Error("copies are accepted before the own slot is open")
	}

	b.Answered(asks[0], Answer{Agreed: true})
	if why := b.AcceptCopies(other, 1, false); why != "" {
		t.Error(why)
	}
}

func TestJoiningProcessTookTheRefillOfItsPredecessor(t *testing.T) {
	view, err := topology.NewView(topology.Params{}, nil, []topology.Member{
		{ID: nodeID(0), Boot: 2, Host: "a", Port: 1, Weight: 1, State: topology.Joining},
		{ID: nodeID(1), Boot: 1, Host: "b", Port: 1, Weight: 1, State: topology.Active},
	}, nil)
	if err != nil {
		t.Fatal(err)
	}

	b := NewBarrier(Peer{nodeID(0), 2}, newCopySlots(MaxSlots), MaxSlots, time.Now)
	b.o.Steady = func(Peer) bool { return true }
	b.Adopt(TargetsOf(view))
	if why := b.AcceptCopies(Peer{nodeID(1), 1}, 0, false); !strings.Contains(why, "its own slots") {
		t.Errorf("the refusal is %q", why)
	}
}
