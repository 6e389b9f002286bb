package engine

import (
	"slices"
	"unsafe"
)

// A large record's key and value lie in a chain of runs of whole blocks. A run
// begins with the first block of the next run (0 = last) and its own number of
// blocks. So a large value needs no contiguous memory, hence no compaction, and
// costs its own blocks only.

// takeChain takes n blocks, whose bytes are reserved, in as few runs as there
// are, and returns the first.
func (a *memory) takeChain(n int) uint32 {
	var first uint32
	var last unsafe.Pointer
	for n > 0 {
		block, got := a.TakeRun(n, a.BlockBytes)
		p := a.BlockAt(block)
		write32(p, 0)
		write32(unsafe.Add(p, 4), uint32(got))
		if last == nil {
			first = block
		} else {
			write32(last, block)
		}
		last = p
		n -= got
	}
	return first
}

// chainBlocks is how many blocks n bytes need in the worst case, when every block is a run of
// its own.
func (a *memory) chainBlocks(n int) int {
	room := a.BlockBytes - headBytes
	return max(1, (n+room-1)/room)
}

// writeChain fills the chain with parts, one after another.
func (a *memory) writeChain(block uint32, parts ...[]byte) {
	run, off := a.run(block)
	for _, b := range parts {
		for len(b) > 0 {
			if off == len(run) {
				run, off = a.run(read32(unsafe.Pointer(unsafe.SliceData(run))))
			}
			n := copy(run[off:], b)
			off, b = off+n, b[n:]
		}
	}
}

// run returns the bytes of the run at block and where its content begins.
func (a *memory) run(block uint32) (b []byte, off int) {
	n := int(read32(unsafe.Add(a.BlockAt(block), 4)))
	return a.BlockBytesAt(block, n), headBytes
}

// appendChain appends n bytes from off on to dst.
func (a *memory) appendChain(dst []byte, block uint32, off, n int) []byte {
	if n > cap(dst)-len(dst) {
		const framing = 16 // a reply goes on with some, for which it should not be copied again
		dst = slices.Grow(dst, n+framing)
	}

	a.eachPiece(block, off, n, func(piece []byte) bool {
		dst = append(dst, piece...)
		return true
	})
	return dst
}

// eachPiece passes n bytes from off on to visit, run by run, until that returns false.
func (a *memory) eachPiece(block uint32, off, n int, visit func(piece []byte) bool) {
	for n > 0 {
		run, at := a.run(block)
		content := run[at:]
		if off < len(content) {
			piece := content[off:min(len(content), off+n)]
			if !visit(piece) {
				return
			}
			n -= len(piece)
		}

		off = max(0, off-len(content))
		block = read32(unsafe.Pointer(unsafe.SliceData(run)))
	}
}

// chainRoom returns how many bytes a chain can hold.
func (a *memory) chainRoom(block uint32) (bytes int) {
	for block != 0 {
		run, at := a.run(block)
		bytes += len(run) - at
		block = read32(unsafe.Pointer(unsafe.SliceData(run)))
	}

	return bytes
}

// flat returns n bytes from off on as one slice: a view where they lie in the
// first run, else a copy.
func (a *memory) flat(block uint32, off, n int) []byte {
	run, at := a.run(block)
	if end := at + off + n; end <= len(run) {
		return run[at+off : end : end]
	}
	return a.appendChain(make([]byte, 0, n), block, off, n)
}

// valueOf is shard.value that puts a chain together in the hold's buffer, which leaves no garbage.
// A span does not, since it would keep such a buffer for each of its shards.
func (t *Txn) valueOf(r record) []byte {
	if !r.large() || r.compressed() || t.span != nil {
		return t.s.value(r)
	}

	a := &t.s.e.arena
	if run, at := a.run(r.chain()); at+r.klen()+r.vlen() <= len(run) {
		return t.s.value(r)
	}
	return a.appendChain(t.s.roomForHold(r.vlen()), r.chain(), r.klen(), r.vlen())
}

// putChain gives all blocks of a chain back and returns how many there were.
func (a *memory) putChain(block uint32) int {
	total := 0
	for block != 0 {
		p := a.BlockAt(block)
		next, n := read32(p), int(read32(unsafe.Add(p, 4)))
		a.Put(block, n)
		total += n
		block = next
	}
	return total
}

// chainLen counts the blocks of a chain.
func (a *memory) chainLen(block uint32) int {
	total := 0
	for block != 0 {
		p := a.BlockAt(block)
		total += int(read32(unsafe.Add(p, 4)))
		block = read32(p)
	}
	return total
}

// detachChain takes the chain from a record that is about to be killed, and returns it.
func (s *shard) detachChain(l loc) uint32 {
	a := &s.e.arena
	r := a.record(l)
	chain := r.chain()
	write32(unsafe.Add(r.p, r.body()+4), 0)

	s.countChain(&s.segs[s.segOf(l)], r, -int64(a.chainLen(chain))<<a.BlockShift)

	return chain
}
