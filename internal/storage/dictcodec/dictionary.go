// Package dictcodec owns the compression of single values with a trained dictionary: the trainer,
// the stored form of a dictionary, and that of a value. The codec is zstd at its fastest level.
//
// A value is cut into pieces of 64 KiB, which bounds all buffers here. Each piece is the body of one
// zstd block. Headers of frame and block are left out, because they would be a sixth of a compressed
// row, so the caller keeps the original size. A body as long as its piece is the piece itself, and
// one of a single byte is that byte repeated. Each body but the last follows its length as a uvarint.
//
// The package never knows keys or the engine. Any goroutine may use a Dictionary.
package dictcodec

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"sync"

	"github.com/klauspost/compress/zstd"
)

const (
	// format is the first byte of a stored dictionary. Then come zstd's dictionary and a CRC-32 of both.
	format = 1
	// dictionaryID is the same for all dictionaries, because each has its own decoders.
	dictionaryID = 1

	// MaxStored bounds the length of Dictionary.Bytes.
	MaxStored = 32 << 10
)

// ErrDamaged is the error for bytes that this package has not written.
var ErrDamaged = errors.New("compressed data is damaged")

// Dictionary compresses values that resemble its samples.
type Dictionary struct {
	stored   []byte
	decoders sync.Pool // of *decoder, so that readers share no lock
	encoders []encoder
}

type encoder struct {
	mu    sync.Mutex
	zstd  *zstd.Encoder // nil until it is needed
	frame []byte        // its output
}

// Load returns the dictionary whose Bytes are given. It copies them.
func Load(stored []byte) (*Dictionary, error) {
	end := len(stored) - crc32.Size
	if end < 1 || len(stored) > MaxStored || binary.LittleEndian.Uint32(stored[end:]) != crc32.ChecksumIEEE(stored[:end]) {
		return nil, fmt.Errorf("%w: a dictionary of %d bytes fails its checksum", ErrDamaged, len(stored))
	}
	if stored[0] != format {
		return nil, fmt.Errorf("a dictionary has format %d, and this release reads only %d", stored[0], format)
	}

	d := &Dictionary{stored: bytes.Clone(stored), encoders: make([]encoder, 1)}
	if _, err := zstd.InspectDictionary(d.tables()); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return d, nil
}

// seal returns the stored form of a dictionary of zstd.
func seal(tables []byte) []byte {
	stored := append([]byte{format}, tables...)
	return binary.LittleEndian.AppendUint32(stored, crc32.ChecksumIEEE(stored))
}

// Bytes returns the stored form, which the caller must not change.
func (d *Dictionary) Bytes() []byte { return d.stored }

func (d *Dictionary) tables() []byte { return d.stored[1 : len(d.stored)-crc32.Size] }

// SetEncoders lets n calls of Encode run at once, in place of one. It must precede the first.
func (d *Dictionary) SetEncoders(n int) { d.encoders = make([]encoder, n) }

// lockEncoder prefers the first ones, so that the others take memory only if calls overlap.
func (d *Dictionary) lockEncoder() *encoder {
	for i := range d.encoders {
		if e := &d.encoders[i]; e.mu.TryLock() {
			return e
		}
	}

	d.encoders[0].mu.Lock()
	return &d.encoders[0]
}

// ReleaseEncoder frees about a megabyte for each encoder, which Encode takes again.
func (d *Dictionary) ReleaseEncoder() {
	for i := range d.encoders {
		e := &d.encoders[i]
		e.mu.Lock()
		e.zstd = nil
		e.frame = nil
		e.mu.Unlock()
	}
}
