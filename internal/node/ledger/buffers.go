package ledger

// Buffers change too often to be booked one by one. A server counts its own, and asks only before
// it makes a large one. This file implements server.Ledger.

// Count adds the buffers of one server. held must not block.
func (l *Ledger) Count(held func() int64) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.servers = append(l.servers, held)
}

// Mapped notes n more bytes of buffers that the Go runtime does not know of; n may be negative.
func (l *Ledger) Mapped(n int64) { l.mapped.Add(n) }

// Admit makes room for n more bytes of buffers. It reports false if the entries cannot give them,
// and evicts nothing if that is clear beforehand. The caller holds no shard.
func (l *Ledger) Admit(n int64) bool {
	l.mu.Lock()
	need := l.leastFor(n)
	l.mu.Unlock()

	if l.o.Process != nil && need > l.o.Entries.MostOutside() {
		return false
	}

	l.Expect(n)
	return l.o.Process == nil || need <= l.o.Entries.Unused()
}

// Spares follows a refusal by Admit, which assumes that the rest of the process takes all of its Base. It reports
// whether the process, as it is measured now, stays within its grant and leeway with n more bytes.
func (l *Ledger) Spares(n int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()

	fits := func() bool { return l.excess(n-l.o.Leeway) <= min(l.outside, l.o.Entries.Unused()) }

	return l.o.Process != nil && (fits() || (l.tidy(false) && fits()))
}

// Expect is Admit for memory that will be taken in any case.
func (l *Ledger) Expect(n int64) {
	l.mu.Lock()
	if l.countBuffers()+n <= small {
		l.mu.Unlock()
		return
	}

	need := l.leastFor(n)
	if l.lacks(n+Margin) && l.tidy(n >= urgent) {
		need = max(need, l.excess(n+Margin))
	}
	l.awaited = true
	l.setOutside(max(l.outside, min(need, l.o.Entries.MostOutside())))
	l.mu.Unlock()

	l.o.Entries.FitOutside()
}

// leastFor returns what n more bytes of buffers would take from the entries if nothing else were
// booked. Refusals go by that, so the largest command does not depend on what else the node is doing.
func (l *Ledger) leastFor(n int64) int64 {
	if l.o.Process != nil && l.o.Entries != (noEntries{}) {
		n += Margin
	}
	return round(l.countBuffers() + n + l.o.Base - l.o.Grant)
}

func (l *Ledger) countBuffers() (bytes int64) {
	for _, held := range l.servers {
		bytes += held()
	}

	l.accounts[Buffers].held = bytes
	l.meter.peak = max(l.meter.peak, bytes)
	return bytes
}
