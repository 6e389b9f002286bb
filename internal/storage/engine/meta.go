package engine

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"

	"github.com/ringcache/ringcache/internal/storage/engine/internal/arena"
)

// What an engine knows beside the blocks of its arena is kept as one section of
// bytes, written field by field (meta_shard.go) as varints and read back with
// every number held against what it may be. A decoder that is given anything
// but what the encoder wrote ends with an error, never with a fault.

// metaWriter appends fields.
type metaWriter struct{ b []byte }

func (w *metaWriter) num(v uint64)  { w.b = binary.AppendUvarint(w.b, v) }
func (w *metaWriter) sint(v int64)  { w.b = binary.AppendVarint(w.b, v) }
func (w *metaWriter) word(v uint64) { w.b = binary.LittleEndian.AppendUint64(w.b, v) }

func (w *metaWriter) text(s []byte) {
	w.num(uint64(len(s)))
	w.b = append(w.b, s...)
}

var errMeta = errors.New("the description of its content is damaged")

// metaReader takes fields; after the first fault every field is 0.
type metaReader struct {
	b   []byte
	err error

	// What the rest of a section is held against, once decodeImage has read its beginning.
	claims
	births uint64
	// classed is false if the classes of the keys have changed: all entries then belong to the first
	// one until they are written again.
	classed bool
}

// fail keeps the first fault.
func (r *metaReader) fail(format string, args ...any) {
	if r.err == nil {
		r.err = fmt.Errorf("%w: "+format, append([]any{errMeta}, args...)...)
		r.b = nil
	}
}

// check fails unless ok.
func (r *metaReader) check(ok bool, format string, args ...any) {
	if !ok {
		r.fail(format, args...)
	}
}

func (r *metaReader) skip(n int, ok bool) bool {
	if !ok || n > len(r.b) {
		r.fail("it ends too early")
		return false
	}
	r.b = r.b[n:]
	return true
}

// begins takes the mark of an optional part, if that comes next.
func (r *metaReader) begins(mark byte) bool { return len(r.b) > 0 && r.b[0] == mark && r.skip(1, true) }

// num reads a number of at most most.
func (r *metaReader) num(most uint64) uint64 {
	v, n := binary.Uvarint(r.b)
	if !r.skip(n, n > 0) {
		return 0
	}
	if v > most {
		r.fail("a number is %d, above %d", v, most)
		return 0
	}
	return v
}

func (r *metaReader) sint() int64 {
	v, n := binary.Varint(r.b)
	if !r.skip(n, n > 0) {
		return 0
	}
	return v
}

func (r *metaReader) word() uint64 {
	b := r.b
	if !r.skip(8, true) {
		return 0
	}
	return binary.LittleEndian.Uint64(b)
}

// count reads the number of items that follow, each of at least one byte: so
// what is allocated for them is bounded by the section itself.
func (r *metaReader) count(most int) int {
	return int(r.num(uint64(min(most, len(r.b)))))
}

// text returns a part of the section.
func (r *metaReader) text(most int) []byte {
	n := r.count(most)
	if len(r.b) < n {
		r.skip(n, true)
		return nil
	}
	if n == 0 {
		return nil
	}
	s := r.b[:n:n]
	r.b = r.b[n:]
	return s
}

// claim marks a run of blocks as belonging to something that was decoded. No
// block may belong to two, and a run lies within one chunk.
func (r *metaReader) claim(block uint64, blocks uint64) {
	if blocks == 0 || blocks > arena.ChunkBlocks || block/arena.ChunkBlocks >= uint64(len(r.free)) || block%arena.ChunkBlocks+blocks > arena.ChunkBlocks {
		r.fail("a run of %d blocks at %d is outside of the arena", blocks, block)
		return
	}
	m := arena.MaskOf(int(block%arena.ChunkBlocks), int(blocks))
	chunk := &r.free[block/arena.ChunkBlocks]
	if *chunk&m != m {
		r.fail("the blocks %d+%d are in use twice, or not at all", block, blocks)
		return
	}
	*chunk &^= m
	r.left -= int64(blocks)
}

// claims are the blocks of an image that nothing has claimed yet, by chunk.
type claims struct {
	free []uint64 // 1 = taken, but by nothing that was decoded so far
	left int64
}

// image is what an engine keeps for the next process beside the blocks.
type image struct {
	chunks []arena.Chunk // in rising order
	note   []byte
	stop   int64 // the engine's time at the end

	// What decoding finds beside these; encode takes it from the engine.
	seed, births, picks uint64
	maxKey, maxValue    int
	classes             uint64 // see classTable.identity
	blocks              int64  // in use
	dictionaries        []keptDictionary
}

// imageBytes is the most that image.encode writes for a chunk, and for any other field but the note.
const imageBytes = 2*8 + binary.MaxVarintLen64

// maxNote bounds CloseOptions.Note.
const maxNote = 64 << 20

// encode appends the engine's own fields; the shards follow.
func (im *image) encode(w *metaWriter, e *Engine) {
	w.sint(im.stop)
	w.text(im.note)
	w.word(e.seed)
	w.word(e.births.Load())
	w.word(e.picks.Load())
	w.num(uint64(e.maxKey))
	w.num(uint64(e.MaxValue()))
	w.word(e.classes.identity())
	w.num(uint64(len(im.chunks)))
	last := 0
	for _, c := range im.chunks {
		w.num(uint64(c.Index - last))
		w.word(c.Free)
		w.word(c.Sum)
		last = c.Index
	}
}

// decodeImage reads what image.encode writes, for an arena of so many chunks.
func decodeImage(r *metaReader, chunks int) *image {
	im := new(image)
	im.stop = r.sint()
	im.note = r.text(maxNote)
	im.seed, im.births, im.picks = r.word(), r.word(), r.word()
	im.maxKey, im.maxValue = int(r.num(maxKeyLimit)), int(r.num(maxValueLimit))
	im.classes = r.word()
	r.free = make([]uint64, chunks)
	im.decodeChunks(r)
	im.blocks = r.left
	r.births = im.births
	return im
}

// describe reads the section into the shards of e, which is empty, and whose arena has the layout
// that the section was written for. It touches no block. After an error e holds fragments: see
// Engine.wipe.
func (e *Engine) describe(section []byte) (*image, error) {
	r, a := &metaReader{b: section}, &e.arena
	im := decodeImage(r, a.Chunks)
	r.classed = im.classes == e.classes.identity()
	var chains int64
	for i := range e.shards {
		chains += r.shard(&e.shards[i])
	}
	e.decodeExtension(r)
	chains += e.decodeCollections(r)
	im.dictionaries = e.decodeDictionaries(r)
	r.check(len(r.b) == 0, "%d bytes are left over", len(r.b))
	r.check(r.left<<a.BlockShift == chains, "%d blocks belong to nothing, chains have %d bytes", r.left, chains)
	if r.err != nil {
		return nil, r.err
	}
	return im, nil
}

// decode is describe for an engine that takes the blocks over as they are.
func (e *Engine) decode(section []byte) (*image, error) {
	im, err := e.describe(section)
	if err != nil {
		return nil, err
	}
	a := &e.arena
	e.seed, e.hash = im.seed, newHasher(im.seed)
	e.picks.Store(im.picks)
	e.births.Store(im.births)
	e.used.Store(im.blocks << a.BlockShift)
	for _, k := range im.chunks {
		a.Adopt(k.Index, k.Free)
	}
	for i := range e.shards {
		s := &e.shards[i]
		if t := e.classes; t != nil {
			for class, n := range s.classBytes {
				t.use[class].bytes.Add(n)
			}
		}
		s.publish()
	}
	return im, nil
}

func (im *image) decodeChunks(r *metaReader) {
	n := r.count(len(r.free))
	im.chunks = make([]arena.Chunk, 0, n)
	at := 0
	for i := range n {
		step := int(r.num(uint64(len(r.free))))
		k := arena.Chunk{Index: at + step, Free: r.word(), Sum: r.word()}
		if k.Index >= len(r.free) || step == 0 && i > 0 {
			r.fail("chunk %d of %d", k.Index, len(r.free))
			return
		}
		at = k.Index
		taken := ^k.Free
		if k.Index == 0 {
			r.check(taken&1 == 1, "block 0 is free")
			taken &^= 1
		}
		r.free[k.Index] = taken
		r.left += int64(bits.OnesCount64(taken))
		im.chunks = append(im.chunks, k)
	}
	r.check(n > 0 && im.chunks[0].Index == 0, "chunk 0 is missing")
}

// wipe empties an engine that holds parts of a damaged image. Nothing else runs yet.
func (e *Engine) wipe(seed uint64) {
	e.seed, e.hash = seed, newHasher(seed)
	e.used.Store(0)
	e.assemblies.Store(0)
	e.swaps.Store(nil)
	e.births.Store(0)
	e.picks.Store(seed)
	for i := range e.shards {
		s := &e.shards[i]
		s.detach()
		s.arriving = nil
		s.init(e, i, seed)
	}
	if e.classes != nil {
		clear(e.classes.use[:])
	}
	e.arena.Reset()
	e.compression.publish(nil)
	e.compression.curator.book(0)
}
