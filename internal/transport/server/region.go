package server

// Ledger books the memory that buffers share with the entries of a node; see package ledger.
type Ledger interface {
	Count(held func() int64)
	Admit(n int64) bool
	Spares(n int64) bool
	Expect(n int64)
	Mapped(n int64)
}

// SetLedger makes the server ask ledger before it makes a large buffer. Call it before Start.
func (s *Server) SetLedger(ledger Ledger) {
	s.ledger = ledger
	ledger.Count(s.budget.held.Load)
}

// ConnectionBytes estimates what the connections hold beside their buffers.
func (s *Server) ConnectionBytes() int64 {
	const plain, withTLS = 1500, 6000

	each := int64(plain)
	if s.o.TLS != nil {
		each = withTLS
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	return int64(len(s.sessions))*each + s.handshakeBytes.Load()
}

// MakeRoom evicts, if need be, for n more bytes than the budget counts. No shard may be held.
func (s *Server) MakeRoom(n int) {
	if s.ledger != nil {
		s.ledger.Expect(int64(n))
	}
}

// askRoom is MakeRoom for what can be refused. Peers never are, as in the budget.
func (s *Session) askRoom(n int) bool {
	if s.peer || s.srv.ledger == nil {
		s.srv.MakeRoom(n)
		return true
	}
	return s.srv.ledger.Admit(int64(n))
}

// region keeps a growing buffer outside the Go heap once it is large. There it grows without a
// copy, and its memory is free the moment it is released. On the heap, each growth would leave the
// old buffer behind, in no budget, until the next collection.
type region struct {
	mapped bool // the buffer is a mapping, up to its capacity
}

// resize returns a buffer of size bytes that begins with the first keep bytes of b, which is the
// region's buffer. b and all slices of it are invalid afterwards.
func (r *region) resize(srv *Server, b []byte, keep, size int) []byte {
	var mapping, next []byte
	if r.mapped {
		mapping = b[:cap(b)]
	}
	if size > keepSize {
		next = remap(mapping, size)
	}
	if next == nil {
		next = make([]byte, size)
		copy(next, b[:keep])
		r.release(srv, b)
		return next
	}
	if !r.mapped {
		copy(next, b[:keep])
	}
	r.mapped = true
	srv.countMapped(size - len(mapping))
	return next
}

// release frees b, which is the region's buffer, and makes all slices of it invalid.
func (r *region) release(srv *Server, b []byte) {
	if r.mapped {
		unmap(b[:cap(b)])
		r.mapped = false
		srv.countMapped(-cap(b))
	}
}

func (s *Server) countMapped(more int) {
	if s.ledger != nil {
		s.ledger.Mapped(int64(more))
	}
}
