package luavm

const (
	chunkSize   = 4 << 10  // short strings are cut from chunks of this size
	shortString = 256      // up to this length
	keepScratch = 32 << 10 // a larger buffer does not outlive its execution
)

// CheckLength raises an error if a string may not have n bytes.
func (s *State) CheckLength(n int64) {
	if n > int64(s.maxString()) {
		s.Errorf("string is %d bytes, limit %d"+raiseMemory, n, s.maxString())
	}
}

// Alloc returns the memory of a new string: fill it, then Borrow it.
func (s *State) Alloc(n int) []byte {
	if n > shortString {
		s.Poll()
		s.CheckLength(int64(n))
		s.chargeString(n)
		return make([]byte, n)
	}
	s.chargeString(n)
	if n > len(s.chunk) {
		s.chunk = make([]byte, chunkSize)
	}
	b := s.chunk[:n:n]
	s.chunk = s.chunk[n:]
	return b
}

// NewString returns a copy of b as a string.
func (s *State) NewString(b []byte) Value {
	text := s.Alloc(len(b))
	copy(text, b)
	return Borrow(text)
}

// Text returns a string, or a number as Lua prints it; "" for other values.
func (s *State) Text(v Value) string {
	if v.IsNumber() {
		var room [32]byte
		v = s.NewString(AppendNumber(room[:0], v.Float(), Digits))
	}
	return v.Str()
}

// join concatenates strings and numbers. A long result that is appended to gets
// spare room and then grows in place, so that s = s .. x in a loop is linear.
func (s *State) join(parts []Value) Value {
	size := int64(0)
	for i, v := range parts {
		if v.IsNumber() {
			parts[i] = String(s.Text(v))
		}
		size += int64(len(parts[i].Str()))
	}
	s.CheckLength(size)
	var b []byte
	switch n := int(size); {
	case n <= shortString || !parts[0].is(s.joined):
		b = s.Alloc(n)[:0]
	case n <= cap(s.joined):
		b, parts = s.joined, parts[1:]
	default:
		s.chargeString(n)
		s.Charge(n / 2)
		b = make([]byte, 0, n+n/2)
	}
	for _, v := range parts {
		b = append(b, v.Str()...)
	}
	if len(b) > shortString {
		s.joined = b
	}
	return Borrow(b)
}

// Buffer builds a string within the budget.
type Buffer struct {
	s *State
	b []byte
}

// Buffer returns an empty buffer. Finish or Release gives its memory back.
func (s *State) Buffer() Buffer {
	b := Buffer{s, s.scratch[:0]}
	s.scratch = nil
	return b
}

func (b *Buffer) grow(n int) {
	n += len(b.b)
	b.s.CheckLength(int64(n))
	n = min(max(n, 2*cap(b.b), 64), b.s.maxString())
	b.s.Charge(n - cap(b.b))
	b.s.Expect(n)
	b.b = append(make([]byte, 0, n), b.b...)
}

// Add appends text.
func (b *Buffer) Add(text string) {
	if len(text) > cap(b.b)-len(b.b) {
		b.grow(len(text))
	}
	b.b = append(b.b, text...)
}

// AddBytes appends bytes.
func (b *Buffer) AddBytes(text []byte) { b.Add(Borrow(text).Str()) }

// AddByte appends one byte.
func (b *Buffer) AddByte(c byte) {
	if len(b.b) == cap(b.b) {
		b.grow(1)
	}
	b.b = append(b.b, c)
}

// Pad appends n times the byte c.
func (b *Buffer) Pad(c byte, n int) {
	for range n {
		b.AddByte(c)
	}
}

// AddText appends a string, or a number with so many significant digits.
func (b *Buffer) AddText(v Value, digits int) {
	if v.IsNumber() {
		var room [32]byte
		b.AddBytes(AppendNumber(room[:0], v.Float(), digits))
		return
	}
	b.Add(v.Str())
}

// Bytes returns the content, which is valid until Finish or Release.
func (b *Buffer) Bytes() []byte { return b.b }

// Finish returns the content as a string and releases the buffer.
func (b *Buffer) Finish() Value {
	v := b.s.NewString(b.b)
	b.Release()
	return v
}

// Release ends the use of the buffer.
func (b *Buffer) Release() { b.s.scratch, b.b = b.b, nil }
