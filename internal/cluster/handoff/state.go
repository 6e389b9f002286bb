package handoff

import (
	"cmp"
	"fmt"
	"slices"
)

// State says what the entries are that a node holds of one slot. A node has one set of entries for each slot,
// so it has one State. The page of the folder draws them, and follows a key through them.
//
// It is about entries only. The history of an exported branch stays on record until an owner acknowledges it,
// whatever has become of its entries.
type State uint8

// The states. Their order matters: those from CrowdedOut on belong to the stream of one other process, their sender.
const (
	// Empty holds nothing.
	Empty State = iota
	// Served entries answer clients. The serving bit is on in no other state.
	Served
	// Parked entries are a branch that waits until it is clear who serves the slot. Branches are merged in this
	// state, so that no request sees one half merged.
	Parked
	// Exported entries wait for the next owner to fetch them.
	Exported
	// LeftOver entries were lent to the next owner, and wait for the slot to return (leftover.go).
	LeftOver

	// CrowdedOut is LeftOver on a full node that should hold the slot's copies. Their stream is accepted and
	// nothing is stored. To the sender they are like any copies that were evicted.
	CrowdedOut

	// Replica entries follow those of the sender, and take over if it vanishes. So do those of the next four states.
	Replica
	// Lagging is a Replica that may lack changes, and answers no read. Its sender has given the slot to this node and has
	// named keys whose last changes did not arrive (insync.go), or has died after it gave the slot to a third (backup.go).
	Lagging
	// Unclaimed is a Reserve that no stream feeds yet. It hears of no change, so it lasts for claimWithin only.
	Unclaimed
	// Inherited is Unclaimed, and was a Replica of the sender's previous process. Nobody has served the slot in
	// between, so it can answer reads during a restart in place.
	Inherited
	// Reserve entries get the sender's changes, but may have keys that it has not. They answer no read (reserve.go).
	Reserve

	// Passing was a Replica until this node agreed that a third takes the slot. That one may be serving it, so the
	// entries neither answer reads nor take over. The giver's last changes still arrive (backup.go).
	Passing
	// CalledOff is Passing after the slot has got another owner. If that is the giver, it begins its copies anew.
	CalledOff
	// Backup entries get no more changes. The taker fetches from them if the giver vanishes.
	Backup
)

// states has the name of each state, and those that may follow it. Any may follow itself.
var states = [...]struct {
	name string
	next []State
}{
	Empty:      {"empty", []State{Parked, Replica}},
	Served:     {"served", []State{Parked}},
	Parked:     {"parked", []State{Empty, Served, Exported}},
	Exported:   {"exported", []State{Empty, Parked, LeftOver, Unclaimed}},
	LeftOver:   {"left_over", []State{Empty, Parked, CrowdedOut}},
	CrowdedOut: {"crowded_out", []State{LeftOver}},
	Replica:    {"replica", []State{Empty, Parked, Lagging, Unclaimed, Passing, Backup}},
	Lagging:    {"lagging", []State{Empty, Parked, Replica, Unclaimed, Passing, Backup}},
	Unclaimed:  {"unclaimed", []State{Empty, Parked, Exported, Inherited, Reserve, Backup}},
	Inherited:  {"inherited", []State{Empty, Parked, Exported, Reserve}},
	Reserve:    {"reserve", []State{Empty, Parked, Exported, Replica, Unclaimed, Backup}},
	Passing:    {"passing", []State{Empty, CalledOff, Backup}},
	CalledOff:  {"called_off", []State{Empty, Parked, Lagging, Unclaimed, Backup}},
	Backup:     {"backup", []State{Empty, Parked, Lagging, Unclaimed}},
}

func (s State) String() string { return states[s].name }

func (s State) hasSender() bool { return s >= CrowdedOut }
func (s State) takesOver() bool { return s >= Replica && s <= Reserve }
func (s State) isReserve() bool { return s >= Unclaimed && s <= Reserve }
func (s State) isBackup() bool  { return s >= Passing }

// isUnfed tells whether the entries are kept for a sender whose stream must not write to them.
func (s State) isUnfed() bool { return s == Unclaimed || s == Inherited || s == Backup }

// holding is a State with what readers must see together with it. It fits into one word, since they take no lock.
type holding struct {
	state  State
	second bool   // another node has the sender's first copies, which take over before these (seconds.go)
	sender uint16 // see Copies.find; 0 in the states without one
}

func (c *Copies) holding(slot uint16) holding {
	word := c.words[slot%MaxSlots].Load()

	return holding{state: State(word), second: (word>>8)&1 != 0, sender: uint16(word >> 16)}
}

// State returns the state of a slot. It takes no lock.
func (c *Copies) State(slot uint16) State { return c.holding(slot).state }

// strict makes a transition that states lacks panic. Tests and builds with the tag invariant set it.
var strict = invariants

// transition is the only function that changes the state of a slot, or its serving bit. prepare, if not nil, changes
// the entries first. Meanwhile no stream writes to them, and readers see no copies.
func (b *Barrier) transition(slot uint16, next holding, prepare func()) {
	c := b.copies
	old := c.holding(slot)
	if next.state != old.state && !slices.Contains(states[old.state].next, next.state) {
		// It is carried out all the same: the caller has changed its records, and a crash would lose every slot.
		b.fault = cmp.Or(b.fault, fmt.Errorf("slot %d went from %v to %v", slot, old.state, next.state))
		if strict {
			panic(b.fault)
		}
	}

	// A batch that is being stored must end before its stream loses the slot. Other changes do not wait for it.
	if old.sender != 0 && (prepare != nil || next.sender != old.sender || next.state.isUnfed()) {
		stream := c.copierOf(old.sender)
		stream.mu.Lock()
		defer stream.mu.Unlock()
	}
	if prepare != nil {
		c.words[slot].Store(uint32(Empty))
		prepare()
	}

	word := uint32(next.state) | (uint32(next.sender) << 16)
	if next.second {
		word |= 1 << 8
	}
	c.words[slot].Store(word)

	bit := uint64(1) << (slot % 64)
	if next.sender == 0 {
		c.tagged[slot/64].And(^bit)
	} else {
		c.tagged[slot/64].Or(bit)
	}
	if old.state == Served || next.state == Served {
		b.slots.SetServing(slot, next.state == Served)
	}
}

// enter is transition that leaves the entries as they are, and their sender too if the state has one.
func (b *Barrier) enter(slot uint16, s State) {
	var next holding
	if s.hasSender() {
		next = b.copies.holding(slot)
	}

	next.state = s
	b.transition(slot, next, nil)
}

func (b *Barrier) state(slot uint16) State { return b.copies.State(slot) }

// Check returns the first transition that was not allowed, or a slot whose records do not fit its state.
func (b *Barrier) Check() error {
	for i, h := range b.history {
		slot := uint16(i)
		s := b.state(slot)
		_, parked := b.parked[slot]
		_, left := b.leftOver[slot]
		_, backedUp := b.backups[slot]

		fits := [...]bool{
			s == Served || !b.slots.Serving(slot), // a node that saves clears its bits by itself
			(h != nil) == (s == Served || s == Parked),
			parked == (s == Parked),
			left == (s == LeftOver || s == CrowdedOut),
			s.isReserve() || (b.exported[slot].Entries > 0) == (s == Exported), // a reserve is fetched from too
			s.takesOver() || backedUp == s.isBackup(),                          // and so may any copies be
			s.hasSender() == (b.copies.holding(slot).sender != 0),
		}
		if broken := slices.Index(fits[:], false); broken >= 0 {
			return cmp.Or(b.fault, fmt.Errorf("slot %d is %v, which breaks rule %d of Barrier.Check", slot, s, broken+1))
		}
	}

	return b.fault
}
