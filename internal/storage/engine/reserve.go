package engine

// SetReserve marks a slot whose entries another node is fetching, and which stay here as that node's copies.
// It takes copies like a replica slot. But some of its entries exist nowhere else yet, so they are evicted
// like those that are served.
func (e *Engine) SetReserve(slot uint16, on bool) {
	s, st := e.hold(slot)
	defer s.unlock()

	if on {
		s.setReplica(slot&(Slots-1), st, false)
	}

	if !on {
		s.setPromoted(slot&(Slots-1), 0)
	} else if st.promoted != 0 {
		e.KeepPlace() // stand-ins are on their way back, and will be copies again
	}
	st.reserve = on && !st.replica
}

func (st *slotState) takesCopies() bool { return st.replica || st.reserve }
