package loader

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/zeebo/xxh3"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// Compression is stored in the envelope.
type Compression byte

const (
	Uncompressed Compression = 0
	S2           Compression = 1
	Zstd         Compression = 2
)

const (
	compressFrom = 1 << 10 // bytes
	minPart      = 1 << 10 // bytes
	partsAtOnce  = 8
	partGrace    = time.Minute // parts outlive their manifest, which is written later
)

var errParts = errors.New("a part of the value is missing or damaged")

// zstdCodec is made on first use: it holds megabytes.
type zstdCodec struct {
	once sync.Once
	enc  *zstd.Encoder
	dec  *zstd.Decoder
}

func (z *zstdCodec) ready() *zstdCodec {
	z.once.Do(func() { // only invalid options fail
		z.enc, _ = zstd.NewWriter(nil, zstd.WithEncoderConcurrency(min(runtime.GOMAXPROCS(0), 4)))
		z.dec, _ = zstd.NewReader(nil, zstd.WithDecodeAllCapLimit(true))
	})
	return z
}

// compress returns data as it is unless compression saves a tenth. Both compressed
// forms begin with the original size as a uvarint.
func (r *Runtime) compress(how Compression, data []byte) ([]byte, Compression) {
	var small []byte
	switch {
	case len(data) < compressFrom:
	case how == S2:
		//lint:ignore SA1019 S2 is part of a released format, which earlier releases must still read.
		small = s2.Encode(nil, data)
	case how == Zstd:
		small = r.zstd.ready().enc.EncodeAll(data, binary.AppendUvarint(nil, uint64(len(data))))
	}
	if small == nil || len(small) > len(data)-len(data)/10 {
		return data, Uncompressed
	}
	return small, how
}

// decompress checks the size against limit before it allocates.
func (r *Runtime) decompress(how Compression, body []byte, limit int) ([]byte, error) {
	if how == Uncompressed {
		return body, nil
	}
	size, n := binary.Uvarint(body)
	switch {
	case n <= 0 || how > Zstd:
		return nil, errEnvelope
	case size > uint64(limit):
		return nil, aboveMaxSize(size, limit)
	case how == S2:
		return s2.Decode(nil, body)
	}
	return r.zstd.ready().dec.DecodeAll(body[n:], make([]byte, 0, size))
}

func aboveMaxSize(size uint64, limit int) error {
	return fmt.Errorf("%w: the value has %d bytes and MaxSize is %d", errs.ErrTooLarge, size, limit)
}

// pack returns the write that stores an answer. It writes the parts of a large value
// itself, so the manifest comes last.
func (c *Cache[K, V]) pack(ctx context.Context, name string, r *row) (Op, error) {
	e := newEnvelope(kindValue)
	e.label, e.tags = []byte(c.Version), r.tags
	op := Op{Verb: Write, Key: name, plain: c.Plain}
	if r.absent {
		e.kind = kindAbsent
		op.Value, op.TTL = c.marker(&e), e.jittered(min(c.NegativeTTL, cmp.Or(r.TTL, maxLife)), c.Jitter)
		return op, nil
	}
	if len(r.data) > c.MaxSize {
		return Op{}, aboveMaxSize(uint64(len(r.data)), c.MaxSize)
	}
	ttl := e.jittered(cmp.Or(r.TTL, c.TTL), c.Jitter)
	if c.Plain {
		op.Value, op.TTL = append([]byte{}, r.data...), ttl
		return op, c.checkPlain(op.Value)
	}
	if c.StaleIfError > 0 {
		e.life = uint64(max(ttl.Milliseconds(), 1))
		ttl += c.StaleIfError
	}
	e.body, e.compression = c.rt.compress(c.Compression, r.data)
	if size := e.maxSize(); size > c.MaxValue {
		if !c.Chunk {
			return Op{}, fmt.Errorf("%w: the entry needs %d bytes and MaxValue is %d; set Chunk to store it in parts", errs.ErrTooLarge, size, c.MaxValue)
		}
		if err := c.writeParts(ctx, &e, ttl+partGrace); err != nil {
			return Op{}, err
		}
	}
	op.Value, op.TTL = e.marshal(), ttl
	return op, nil
}

func (c *Cache[K, V]) checkPlain(value []byte) error {
	if len(value) > c.MaxValue {
		return fmt.Errorf("%w: the entry needs %d bytes and MaxValue is %d", errs.ErrTooLarge, len(value), c.MaxValue)
	}
	if e, err := parsePlain(value, time.Time{}); err != nil || e.kind != kindValue {
		return errLikeMarker
	}
	return nil
}

// partKey leaves out the user's key, whose hash tag would put all parts on one node.
func (c *Cache[K, V]) partKey(version uint64, i int) string {
	return fmt.Sprintf("%s:#part:%016x:%d", c.Name, version, i)
}

// writeParts stores the body of e in parts and turns e into their manifest.
func (c *Cache[K, V]) writeParts(ctx context.Context, e *envelope, ttl time.Duration) error {
	var ops []Op
	for part := range slices.Chunk(e.body, c.MaxValue) {
		ops = append(ops, Op{Verb: Write, Key: c.partKey(e.version, len(ops)), Value: part, TTL: ttl})
	}
	for window := range slices.Chunk(ops, partsAtOnce) {
		c.rt.store.DoParts(ctx, window)
		for _, op := range window {
			if op.Err != nil {
				return op.Err
			}
		}
	}
	manifest := binary.AppendUvarint(nil, uint64(len(e.body)))
	manifest = binary.AppendUvarint(manifest, uint64(c.MaxValue))
	e.kind, e.body = kindManifest, binary.AppendUvarint(manifest, xxh3.Hash(e.body))
	return nil
}

// readParts returns the body that a manifest describes. The reply's error says that a
// node did not answer, damage that the value cannot be put together.
func (c *Cache[K, V]) readParts(ctx context.Context, e *envelope, replicaAge time.Duration) (whole Reply, damage error) {
	var size, partSize, sum uint64
	if _, ok := uvarints(e.body, &size, &partSize, &sum); !ok || size == 0 || partSize < minPart {
		return Reply{}, errEnvelope
	}
	if size > uint64(c.MaxSize) {
		return Reply{}, aboveMaxSize(size, c.MaxSize)
	}
	var body []byte
	for first, count := 0, int((size-1)/partSize+1); first < count; first += partsAtOnce {
		ops := make([]Op, min(partsAtOnce, count-first))
		for i := range ops {
			ops[i].Key = c.partKey(e.version, first+i)
			ops[i].Leeway.Replica = replicaAge
		}
		c.rt.store.DoParts(ctx, ops)
		for _, op := range ops {
			left := size - uint64(len(body))
			if op.Err != nil {
				return op.Reply, nil
			}
			if uint64(len(op.Data)) != min(partSize, left) {
				return Reply{}, errParts
			}
			body = append(slices.Grow(body, int(left)), op.Data...)
		}
	}
	if xxh3.Hash(body) != sum {
		return Reply{}, errParts
	}
	return Reply{Data: body}, nil
}
