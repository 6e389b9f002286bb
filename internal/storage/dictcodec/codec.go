package dictcodec

import (
	"encoding/binary"
	"slices"

	"github.com/klauspost/compress/zstd"
)

const (
	pieceSize  = 64 << 10 // the most that the fastest level puts into one block
	windowSize = 2 * pieceSize

	// Slack is how much spare capacity behind a value lets Decode use its faster loop, which copies
	// whole words. Decode may overwrite it. The library calls this number compressedBlockOverAlloc.
	Slack = 32

	// frameStart is zstd's magic number, the flags for a single segment with a size of four bytes and a
	// dictionary ID of one, and that ID (RFC 8878, 3.1.1).
	frameStart      = "\x28\xb5\x2f\xfd\xa1\x01"
	blockHeaderSize = 3
	lastCompressed  = 0b101 // the low bits of a block's header
)

// Encode appends the compressed form of value to dst. That of an incompressible value is longer than
// the value by three bytes in 64 KiB at most. Calls take turns at the encoders, a piece at a time.
func (d *Dictionary) Encode(dst, value []byte) []byte {
	for len(value) > 0 {
		n := min(len(value), pieceSize)
		dst = d.encodePiece(dst, value[:n], n == len(value))
		value = value[n:]
	}
	return dst
}

func (d *Dictionary) encodePiece(dst, piece []byte, last bool) []byte {
	e := d.lockEncoder()
	defer e.mu.Unlock()

	body := d.blockBody(e, piece)
	if !last {
		dst = binary.AppendUvarint(dst, uint64(len(body)))
	}
	return append(dst, body...)
}

// blockBody returns the body of a piece, which is valid while e.mu is held. It is always correct to
// return the piece itself, so that is the answer to whatever is unexpected.
func (d *Dictionary) blockBody(e *encoder, piece []byte) []byte {
	if e.zstd == nil {
		encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderDict(d.tables()),
			zstd.WithWindowSize(windowSize), zstd.WithEncoderCRC(false), zstd.WithEncoderConcurrency(1),
			zstd.WithLowerEncoderMem(true), zstd.WithAllLitEntropyCompression(true))
		if err != nil {
			return piece
		}
		e.zstd = encoder
	}
	e.frame = e.zstd.EncodeAll(piece, e.frame[:0])

	var h zstd.Header
	if h.Decode(e.frame) != nil || !h.FirstBlock.Last || h.FirstBlock.CompressedSize >= len(piece) {
		return piece
	}
	return e.frame[h.HeaderSize+blockHeaderSize:]
}

// Decode appends the value of size bytes for which Encode has returned packed. It allocates nothing
// if dst has room. After an error it returns dst as it was.
//
// Values have no checksum: damage never causes a panic or another size, but may yield other bytes.
func (d *Dictionary) Decode(dst, packed []byte, size int) ([]byte, error) {
	if size < 0 || (size == 0 && len(packed) > 0) {
		return dst, ErrDamaged
	}

	out := dst
	for ; size > 0; size -= pieceSize {
		body := packed
		if size > pieceSize {
			length, n := binary.Uvarint(packed)
			if n <= 0 || length > uint64(len(packed)-n) {
				return dst, ErrDamaged
			}
			body = packed[n : n+int(length)]
			packed = packed[n+int(length):]
		}

		var ok bool
		if out, ok = d.decodePiece(out, body, min(size, pieceSize)); !ok {
			return dst, ErrDamaged
		}
	}
	return out, nil
}

func (d *Dictionary) decodePiece(dst, body []byte, size int) ([]byte, bool) {
	if len(body) >= size {
		return append(dst, body...), len(body) == size
	}

	start := len(dst)
	dst = slices.Grow(dst, size)[:start+size]
	if len(body) == 1 {
		for i := start; i < len(dst); i++ {
			dst[i] = body[0]
		}
		return dst, true
	}

	dec, _ := d.decoders.Get().(*decoder)
	if dec == nil {
		reader, err := zstd.NewReader(nil, zstd.WithDecoderDicts(d.tables()), zstd.WithDecoderConcurrency(1),
			zstd.WithDecoderLowmem(true), zstd.WithDecodeAllCapLimit(true))
		if err != nil {
			return dst, false
		}
		dec = &decoder{zstd: reader}
	}

	ok := dec.fill(dst[start:len(dst):min(cap(dst), len(dst)+Slack)], body)
	d.decoders.Put(dec)
	return dst, ok
}

// decoder is what one goroutine needs to decode.
type decoder struct {
	zstd  *zstd.Decoder
	frame []byte
}

// fill puts the headers back in front of a body, and decodes it into piece.
func (dec *decoder) fill(piece, body []byte) bool {
	header := len(body)<<3 | lastCompressed
	frame := append(dec.frame[:0], frameStart...)
	frame = binary.LittleEndian.AppendUint32(frame, uint32(len(piece)))
	frame = append(frame, byte(header), byte(header>>8), byte(header>>16))
	dec.frame = append(slices.Grow(frame, len(body)+Slack), body...) // literals are copied from here

	out, err := dec.zstd.DecodeAll(dec.frame, piece[:0])
	if err != nil || len(out) != len(piece) {
		return false
	}

	// The library does not promise to decode in place.
	if &out[0] != &piece[0] {
		copy(piece, out)
	}
	return true
}
