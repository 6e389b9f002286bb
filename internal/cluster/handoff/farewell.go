package handoff

import (
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// A warm file waits for every process that was running at its stop, since any of them may have gone on and changed
// its keys. Often the saver knows better: it has seen the process end, or give all of its slots up. And it knows
// which slots that process had taken from it, because every takeover needs its agreement. It leaves both in a
// Farewell beside its file. missing.go uses that when a file does not return.

// maxFarewells bounds those of one node. It has several if it stops again before its file is verified.
const maxFarewells = 4

// Farewell is what a process knew of its members when it wrote its warm file. It is stored and sent as JSON.
type Farewell struct {
	Self    Peer
	Served  ranges // the slots that it has served at some time
	Members []Parted
	// Waited says that a start has waited for those members already; see awaiting.go.
	Waited bool `json:",omitempty"`
}

// Parted is one of the processes that a warm file waits for.
type Parted struct {
	Peer
	Addr string
	// Over says that it took no slot after the stop: it had ended, or had given all slots up for good.
	Over bool `json:",omitempty"`
	// Successor is a later process of its node, which the saver has met; 0: there was none.
	Successor uint64 `json:",omitempty"`
	// Taken are those of Farewell.Served that it may have served since the saver last did.
	Taken ranges `json:",omitempty"`
}

// ranges are slots in the text of FormatRanges.
type ranges []Range

func (r ranges) MarshalText() ([]byte, error) { return []byte(FormatRanges(r)), nil }

func (r *ranges) UnmarshalText(text []byte) (err error) {
	*r, err = ParseRanges(string(text))

	return err
}

// acquaintance is what this process will say of a member, or of one that has departed and is not accounted for.
type acquaintance struct {
	addr      string
	over      bool   // see Parted
	successor uint64 // likewise
	granted   *Set   // the slots agreed to it since this node last opened them; nil: none
}

// acquaintanceOf begins a record if there is none. An earlier process of the same node has ended then.
func (b *Barrier) acquaintanceOf(p Peer) *acquaintance {
	if known := b.acquaintances[p]; known != nil {
		return known
	}

	for earlier, known := range b.acquaintances {
		if earlier.ID == p.ID && earlier.Boot < p.Boot && known.successor == 0 {
			known.over = true
			known.successor = p.Process()
		}
	}

	b.acquaintances[p] = new(acquaintance)

	return b.acquaintances[p]
}

// noteFates follows new targets, while the present ones are still in place.
func (b *Barrier) noteFates(t *Targets) {
	for _, p := range t.Ended {
		if known := b.acquaintances[p]; known != nil && known.successor == 0 {
			known.over = b.isInStep(p)
		}
	}

	for i, p := range t.Members {
		if p == b.self {
			continue
		}

		known := b.acquaintanceOf(p)
		if t.View == nil {
			continue
		}

		// A member that has drained to nothing owns no slot in any View, its own included.
		m := t.View.Member(i)
		known.addr = m.Addr()
		known.over = known.successor != 0 || (m.State == topology.Draining && m.Presence() == 0 && b.alive(p) && b.isInStep(p))
	}

	// A process may ask for slots before it is a member, while the place of its predecessor is kept.
	for p := range b.acquaintances {
		i := t.index(p.ID)
		present := i >= 0 && t.Members[i].Boot <= p.Boot
		if !present && !b.alive(p) && !slices.Contains(b.departed, p.Process()) && !b.doubtsName(p) {
			delete(b.acquaintances, p)
		}
	}
}

// doubtsName tells whether a served slot awaits a process. The status must be able to say which node that is.
func (b *Barrier) doubtsName(p Peer) bool {
	for slot := range b.doubted.All() {
		if b.copies.History(slot).Awaits(p.Process()) {
			return true
		}
	}
	return false
}

// isInStep tells whether a member has served only slots that this node has agreed to.
func (b *Barrier) isInStep(p Peer) bool {
	return !slices.Contains(b.untried, p) && !b.wasApart(p)
}

// noteGrant follows an agreement.
func (b *Barrier) noteGrant(asker Peer, slots []Range) {
	known := b.acquaintanceOf(asker)
	if known.granted == nil {
		known.granted = new(Set)
	}

	known.granted.AddRanges(slots...)
}

// noteOpened follows the opening of slots here. Their histories have the changes of the earlier holders, or await them.
func (b *Barrier) noteOpened(slots *Set) {
	b.noteServing()
	b.everServed = b.everServed.Or(*slots)

	for _, known := range b.acquaintances {
		if known.granted != nil {
			*known.granted = known.granted.Without(*slots)
		}
	}
}

// Farewells returns what goes into the warm file beside the report that Save has returned.
func (b *Barrier) Farewells(saved *reconcile.Report, how Parting) []Farewell {
	// A node that may have missed its own removal knows nothing of who has had its slots.
	informed := !how.StoodStill && !b.rechecking

	own := Farewell{Self: b.self, Served: b.everServed.Ranges()}
	for p, known := range b.acquaintances {
		if !slices.Contains(saved.Roster.Last.Members, p.Process()) {
			if saved.Any(func(c reconcile.Copy) bool { return c.History.Awaits(p.Process()) }) {
				own.Members = append(own.Members, Parted{Peer: p, Addr: known.addr})
			}
			continue
		}

		parted := Parted{Peer: p, Addr: known.addr, Over: known.over && informed, Successor: known.successor}
		if parted.Over && known.granted != nil {
			parted.Taken = b.everServed.And(*known.granted).Ranges()
		}
		own.Members = append(own.Members, parted)
	}

	earlier := slices.DeleteFunc(slices.Clone(b.farewells), func(f Farewell) bool { return !b.roster.Awaits(f.Self.Process()) })

	return append(earlier[max(0, len(earlier)+1-maxFarewells):], own)
}

// farewellsOf returns those of a warm file. That of an earlier release only names its members.
func farewellsOf(was Previous) []Farewell {
	if len(was.Farewells) > 0 {
		return was.Farewells
	}

	own := Farewell{Self: was.Self}
	for i, p := range was.Members {
		own.Members = append(own.Members, Parted{Peer: p})
		if len(was.Addrs) == len(was.Members) {
			own.Members[i].Addr = was.Addrs[i]
		}
	}

	return []Farewell{own}
}

// openFarewells returns this node's farewells for an agreement. They leave out the members whose files are back,
// of which the same agreement tells.
func (b *Barrier) openFarewells() (open []Farewell) {
	for _, f := range b.farewells {
		if !b.roster.Awaits(f.Self.Process()) {
			continue
		}

		f.Members = slices.DeleteFunc(slices.Clone(f.Members), func(m Parted) bool { return b.roster.Awaits(m.Process()) })
		if len(f.Members) == 0 {
			f.Served = nil
		}
		open = append(open, f)
	}

	return open
}

// hearFarewells takes those of a member's agreement, after its roster.
func (b *Barrier) hearFarewells(from Peer, farewells []Farewell) {
	b.heard = slices.DeleteFunc(slices.Clone(b.heard), func(f Farewell) bool {
		return f.Self.ID == from.ID || !b.roster.Awaits(f.Self.Process())
	})

	for _, f := range farewells[:min(len(farewells), maxFarewells)] {
		if f.Self.ID == from.ID && b.roster.Awaits(f.Self.Process()) {
			b.heard = append(b.heard, f)
			b.unrevealed = true
		}
	}
}
