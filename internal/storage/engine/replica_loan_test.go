package engine

import "testing"

func TestCopiesEvictedOwnEntriesWhileAMemberRestarted(t *testing.T) {
	const slot = 0
	const standIns = shareKeys * 2 / 5
	const unreadForAMinute = Heat(60)

	for name, end := range map[string]func(h *holder){
		"the member is replaced": func(h *holder) { h.EndStandIns(func(uint16) bool { return true }) },
		"the lender returns": func(h *holder) {
			h.SetServing(slot, false)
			h.SetReserve(slot, true)
			if h.ReplicaAppetite().Spare {
				h.t.Error("the share is back before the entries have been fetched")
			}
			h.SetReserve(slot, false)
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHolderOfSlot(t, slot, standIns)
			h.SetReplica(slot, false)
			h.KeepPlace()
			h.SetServing(slot, true)
			before := h.Stats().ServedKeys
			h.copy(0, shareKeys, unreadForAMinute, true)
			if lost := before - h.Stats().ServedKeys; lost > standIns/5 {
				t.Errorf("%d entries were evicted beside %d stand-ins", lost, standIns)
			}

			end(h)
			if !h.ReplicaAppetite().Spare {
				t.Error("the stand-ins still count against the share")
			}

			h.copy(shareKeys, shareKeys, hottest, false)
			h.checkShare()
		})
	}
}

func TestHotCopiesAndTheHeapEvictedOwnEntriesInARestart(t *testing.T) {
	const slot = 0
	const standIns = shareKeys * 2 / 5

	for name, begin := range map[string]func(h *holder){
		"the owner is back from a restart in place": func(h *holder) { h.SetReserve(slot, true) },
		"this node stops":     func(h *holder) { h.NoteLeaving() },
		"the owner is frozen": func(h *holder) { h.KeepPlace() },
	} {
		t.Run(name, func(t *testing.T) {
			h := newHolderOfSlot(t, slot, standIns)
			h.copy(0, shareKeys-standIns, hottest, false)

			h.SetReplica(slot, false)
			begin(h)
			before := h.Stats().ServedKeys

			h.copy(shareKeys, shareKeys, hottest, false)
			h.BookOutside(h.replicaLimit() / 4)
			h.FitOutside()
			if lost := before - h.Stats().ServedKeys; lost > standIns/10 {
				t.Errorf("%d entries were evicted beside %d stand-ins", lost, standIns)
			}
			if h.ReplicaAppetite().Spare {
				t.Error("it asks for the copies that it has just evicted")
			}
		})
	}
}

// newHolderOfSlot is a full holder with so many hot copies in one more slot.
func newHolderOfSlot(t *testing.T, slot uint16, copies int) *holder {
	h := newHolder(t, "")
	h.flood(4 * shareKeys)
	h.SetServing(slot, false)
	h.DropSlot(slot)
	h.SetReplica(slot, true)

	for i := range copies {
		if err := storeReplica(h.Engine, slot, Replica{Key: keyFor(i), Value: make([]byte, shareValue), Heat: hottest}); err != nil {
			t.Fatal(err)
		}
	}

	return h
}

func TestStepsOfATakeoverLeftSegmentsHalfEmpty(t *testing.T) {
	const slot = 0
	const steps = 50

	h := newHolderOfSlot(t, slot, 0)
	if err := h.SetMaxBytes(2 * h.MaxBytes()); err != nil {
		t.Fatal(err)
	}
	before := h.used.Load()

	for i := range steps {
		h.SetReplica(slot, true)
		if err := storeReplica(h.Engine, slot, Replica{Key: keyFor(i), Value: make([]byte, shareValue)}); err != nil {
			t.Fatal(err)
		}
		h.SetReplica(slot, false)
	}

	if blocks := (h.used.Load() - before) >> h.arena.BlockShift; blocks > steps+steps/4 {
		t.Errorf("%d copies take %d blocks", steps, blocks)
	}
}

func TestWritesToStandInsPushedCopiesOut(t *testing.T) {
	const slot = 0

	h := newHolderOfSlot(t, slot, shareKeys/5)
	h.copy(0, shareKeys*4/5, hottest, false)
	h.KeepPlace()
	h.SetServing(slot, true)
	before := h.Stats().ReplicaKeys

	for i := range 2 * shareKeys {
		hold(h.Engine, slot, func(tx *Txn) {
			if err := tx.Set(keyFor(shareKeys+i), make([]byte, shareValue), 0); err != nil {
				t.Fatal(err)
			}
		})
	}

	if after := h.Stats().ReplicaKeys; after < before*9/10 {
		t.Errorf("%d of %d copies are left", after, before)
	}
}

// With two replicas, a member's restart drops its copies from among those of others, and it then sends them again.
func TestRefillTakesTheHolesOfDroppedCopiesBeforeOwnEntries(t *testing.T) {
	h := newHolder(t, "")
	h.flood(4 * shareKeys)
	h.copy(0, shareKeys, hottest, false)

	dropped := 0
	for i := 0; i < shareKeys; i += 3 {
		dropped += h.DropSlot(upper(i))
	}
	before := h.Stats().ServedKeys

	for i := range dropped {
		refill := Replica{Key: keyFor(shareKeys + i), Value: make([]byte, shareValue), Heat: hottest}
		if err := storeReplica(h.Engine, upper(0), refill); err != nil {
			t.Fatal(err)
		}
	}

	if lost := int(before - h.Stats().ServedKeys); lost > dropped/2 {
		t.Errorf("%d entries were evicted for %d copies, which have replaced as many", lost, dropped)
	}

	verifyAll(t, h.Engine)
}
