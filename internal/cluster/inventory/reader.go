package inventory

import "encoding/binary"

// reader keeps in mind that the input was malformed. After that it returns zeros.
type reader struct {
	data []byte
	bad  bool
	now  int64 // from which times count
}

func (r *reader) number() uint64 {
	n, size := binary.Uvarint(r.data)
	if r.bad || (size <= 0) {
		r.bad = true
		return 0
	}

	r.data = r.data[size:]
	return n
}

// below reads a number that is less than a limit.
func (r *reader) below(limit int) int {
	n := r.number()
	if n >= uint64(limit) {
		r.bad = true
		return 0
	}
	return int(n)
}

// count reads the length of a list, each of whose elements takes a byte at least.
func (r *reader) count() int { return r.below(len(r.data) + 1) }

func (r *reader) flag() bool { return r.number() != 0 }

// time is 0 for none, else one more than the zigzag form of its age.
func (r *reader) time() int64 {
	n := r.number()
	if n == 0 {
		return 0
	}
	return r.now - (int64((n-1)>>1) ^ -int64((n-1)&1))
}

func (r *reader) bytes(size int) []byte {
	if r.bad || (size > len(r.data)) {
		r.bad = true
		return make([]byte, size)
	}

	field := r.data[:size]
	r.data = r.data[size:]
	return field
}

func (r *reader) fingerprint() uint32 { return binary.LittleEndian.Uint32(r.bytes(4)) }

// list reads a count and so many elements.
func list[T any](r *reader, read func() T) (all []T) {
	for n := r.count(); (n > 0) && !r.bad; n-- {
		all = append(all, read())
	}
	return all
}

// skip passes over a list that tells a position nothing.
func (r *reader) skip(read func()) {
	for n := r.count(); (n > 0) && !r.bad; n-- {
		read()
	}
}

func (r *reader) ids() []uint64 { return list(r, r.number) }

// skipNumbers passes over so many numbers, flags or times.
func (r *reader) skipNumbers(count int) {
	for range count {
		r.number()
	}
}

func (r *reader) skipFingerprints() { r.bytes(4 * r.below(len(r.data)/4+1)) }

// appendix tells whether the part that a format has added comes next. Each begins with its number.
func (r *reader) appendix(format byte) bool {
	present := !r.bad && (len(r.data) > 0) && (r.data[0] == format)
	if present {
		r.data = r.data[1:]
	}
	return present
}
