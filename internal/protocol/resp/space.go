package resp

import "slices"

// Space is memory for one Value after the other, so that a series of large replies leaves no garbage.
// The zero Space is ready for use, and the nil one allocates each time.
type Space struct {
	bytes  []byte
	values []Value
}

// Clone returns a deep copy of v, which is valid until the next call.
func (s *Space) Clone(v Value) Value {
	if s == nil {
		return v.Clone()
	}

	bytes, values := v.size()
	s.bytes = slices.Grow(s.bytes[:0], bytes)
	s.values = slices.Grow(s.values[:0], values)

	return s.add(v)
}

// add needs the room for v.
func (s *Space) add(v Value) Value {
	if v.Str != nil {
		first := len(s.bytes)
		s.bytes = append(s.bytes, v.Str...)
		v.Str = slices.Clip(s.bytes[first:])
	}

	if v.Elems != nil {
		first := len(s.values)
		s.values = append(s.values, v.Elems...)
		v.Elems = slices.Clip(s.values[first:])
	}
	for i := range v.Elems {
		v.Elems[i] = s.add(v.Elems[i])
	}

	return v
}

// size returns the bytes of all strings in v, and how many elements it has on all levels.
func (v Value) size() (bytes, values int) {
	bytes = len(v.Str)
	values = len(v.Elems)
	for i := range v.Elems {
		b, n := v.Elems[i].size()
		bytes += b
		values += n
	}

	return bytes, values
}
