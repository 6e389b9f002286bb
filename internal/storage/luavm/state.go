package luavm

import "fmt"

const (
	firstStack = 64
	// maxLevels bounds Go's stack: the sum of the heights of the syntax trees of
	// all functions that have not returned.
	maxLevels = 1 << 17
	maxFrames = 20000
	// maxNested bounds calls from Go back into Lua: pcall, metamethods, coroutines.
	maxNested = 200
	// MaxResults bounds the arguments and results of a native function together.
	MaxResults = 8000
)

// State is one interpreter. It runs one execution at a time, and keeps nothing
// of one but what was stored in Globals.
type State struct {
	thread
	budget
	Globals    *Table
	StringMeta *Table // the metatable of all strings
	// Room, if set, is told before an execution allocates n more bytes, and reports whether they are there.
	Room func(n int) bool

	tail       *Function // the target of the tail call that is being made
	nested     int
	coroutines []*Coroutine // all that were started
	chunk      []byte       // the unused rest
	joined     []byte       // the last long result of a concatenation
	scratch    []byte       // for the next Buffer
}

// thread is what each coroutine has of its own.
type thread struct {
	// The running function has its variables, or if native its arguments, from
	// base on; stack[top:] is free. The stack moves when it grows.
	stack     []Value
	base, top int
	frames    []frame
	levels    int // see maxLevels
	charged   int // the levels that are paid for
	self      *Coroutine
}

type frame struct {
	fn      *Function
	from    *site
	varargs int // how many; they lie just below base
	tails   int // calls that this one has replaced
}

// NewState returns an interpreter without any global variable.
func NewState(limits Limits) *State {
	s := &State{Globals: &Table{}}
	s.limits = limits
	s.end()
	return s
}

// Run calls body as one execution, under the limits. The strings of the error
// may be borrowed from whatever body has borrowed.
func (s *State) Run(body func()) (err *Error) {
	s.begin()
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case *Error:
			err = cause
		default: // a fault of ours must not take the node and its entries along
			err = &Error{Stop: fmt.Sprint("internal error of the interpreter: ", cause)}
		}
		s.reset()
	}()
	body()
	return nil
}

func (s *State) reset() {
	for _, c := range s.coroutines {
		c.cancel()
	}
	if len(s.stack) > firstStack || cap(s.frames) > firstStack {
		s.stack, s.frames = nil, nil
	}
	clear(s.stack)
	clear(s.frames[:cap(s.frames)])
	s.thread = thread{stack: s.stack, frames: s.frames[:0]}
	s.tail, s.nested, s.coroutines, s.joined = nil, 0, nil, nil
	if cap(s.scratch) > keepScratch {
		s.scratch = nil
	}
	s.end()
}

// Protect calls body and returns the Lua error that ended it, with the stack as
// high as it was. An error with a Stop passes through.
func (s *State) Protect(body func()) *Error {
	base, top, frames, levels, nested := s.base, s.top, len(s.frames), s.levels, s.nested
	cause := catch(body)
	if cause == nil {
		return nil
	}
	err, ok := cause.(*Error)
	if !ok || err.Stop != "" {
		panic(cause)
	}
	s.base, s.top, s.frames, s.levels, s.nested = base, top, s.frames[:frames], levels, nested
	return err
}

func catch(body func()) (cause any) {
	defer func() { cause = recover() }()
	body()
	return nil
}

// Push puts a value on the stack.
func (s *State) Push(v Value) {
	if s.top >= len(s.stack) {
		s.growStack(s.top + 1)
	}
	s.stack[s.top] = v
	s.top++
}

func (s *State) growStack(need int) {
	n := max(need, 2*len(s.stack), firstStack)
	s.Charge(n * valueSize)
	stack := make([]Value, n)
	copy(stack, s.stack)
	s.stack = stack
}

func (s *State) pushAll(values []Value) {
	s.Poll()
	if s.top+len(values) > len(s.stack) {
		s.growStack(s.top + len(values))
	}
	s.top += copy(s.stack[s.top:], values)
}

// setTop drops values, or adds nils.
func (s *State) setTop(top int) {
	for s.top < top {
		s.Push(Value{})
	}
	s.top = top
}

// take returns the value at an index, nil if there is none, and drops the stack
// from there on.
func (s *State) take(i int) (v Value) {
	if s.top > i {
		v = s.stack[i]
	}
	s.top = i
	return v
}
