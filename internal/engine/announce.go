package engine

// Operation names what a caller did to a key, which the engine cannot tell from
// the writes that it sees: a rename is a write and a deletion here.
type Operation string

// The operations that the engine announces by itself.
const (
	OpNew    Operation = "new"     // a write made the key
	OpMiss   Operation = "keymiss" // a read did not find it
	OpSet    Operation = "set"     // by Engine.Set
	OpExpire Operation = "expire"  // by Engine.Set with a deadline
	OpDelete Operation = "del"     // by Engine.Delete, or a write whose deadline has passed
)

// Listener hears of operations in slots that are served. It may be called under
// the lock of a shard, with the rules of an Observer.
type Listener interface {
	// Wants tells whether Hear is to be called for an operation.
	Wants(op Operation) bool
	Hear(op Operation, key []byte)
}

// Listen makes l the listener; nil for none.
func (e *Engine) Listen(l Listener) {
	if l == nil {
		e.listener.Store(nil)
		return
	}
	e.listener.Store(&l)
}

// Heard tells whether there is a Listener.
func (t *Txn) Heard() bool { return t.s.e.listener.Load() != nil }

// Announce tells the Listener, if there is one, of an operation on a key.
func (t *Txn) Announce(op Operation, key []byte) { t.s.e.announce(t.slot, op, key) }

func (e *Engine) announce(slot uint16, op Operation, key []byte) {
	if e.listener.Load() != nil {
		e.tellListener(slot, op, key)
	}
}

// tellListener copies the key for the reason given at tell.
func (e *Engine) tellListener(slot uint16, op Operation, key []byte) {
	if l := e.listener.Load(); l != nil && (*l).Wants(op) && e.Serving(slot) {
		(*l).Hear(op, append(make([]byte, 0, len(key)), key...))
	}
}
