package client

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/ringcache/ringcache/internal/sdk/loader"
)

// CacheOptions configure a Cache. Only Name is required.
type CacheOptions[K comparable, V any] struct {
	// Name and a colon go in front of every key: letters, digits and -_./.
	Name string
	// Version names the shape of V, in up to 32 such characters. Change it whenever V gains, loses or
	// changes a field. A release then never reads the values of another, both stay cached while both
	// run, and an Invalidate or Set by either applies to all. "" is a version like any other.
	Version string
	// Loader reads the origin. It may also be a BatchLoader. Without one, a miss is
	// ErrNotFound.
	Loader Loader[K, V]
	// Key turns a key into text, a different one for each key. It is needed unless K is a
	// string, an integer, an encoding.TextMarshaler, or a struct of those and of bools, floats and
	// arrays. A struct is spelt "ID=7:Tenant=acme", with %, :, = and braces escaped as in a URL. So is one
	// that embeds a TextMarshaler beside other fields, whatever MarshalText would say.
	Key func(K) string
	// Tags, if set, returns the tags of a key's entry; see [Cache.InvalidateTags].
	Tags func(K) []string
	// Codec encodes values. By default string and []byte are stored as they are, and
	// everything else as JSON.
	Codec Codec[V]
	// Clone returns a deep copy of a value. With it the near cache keeps values decoded, and
	// clones one for each caller instead of decoding it. If nobody changes values, it may return
	// its argument.
	Clone func(V) V

	// TTL is how long a value is served; 5 minutes by default.
	TTL time.Duration
	// MaxStale is how old a value may be when things fail. With it, while the cluster fails, reads get
	// the values that this process has seen within MaxStale; while the origin fails or hangs, also
	// those up to MaxStale past their TTL. Loads for the keys of a failed node are rationed, and
	// callers without an old value wait for their turn within their deadline. Policy, StaleIfError
	// and LoadRate each replace their part of this; see docs/reference/sdk.md.
	//
	// It also lets a replica answer while the owner is unreachable or has been silent for 300 ms, if the
	// replica is at most MaxStale behind and has this Client's own writes. That never applies under
	// [Fresh] or in a Loader.
	MaxStale time.Duration
	// SecondLook repeats a read whose reply is late before the origin or the Policy is asked, so that
	// a node's short pause causes no loads. That takes up to 200 ms, and at most a third of the caller's
	// remaining time. MaxStale does so by itself, but only for keys of which it has an old value.
	SecondLook bool
	// StaleAfter, if set, is how long a load may take before its readers get the expired value that
	// MaxStale or StaleIfError has kept. None waits for more than half of its remaining time. The load
	// goes on. Without it, readers wait for a slow origin until their deadline.
	StaleAfter time.Duration
	// HotAge, if set, lets this process answer a hot key from its last answer for that long, up to 5 s,
	// even if others invalidate the key or it expires meanwhile. A key that changes all the time then
	// costs about one load per process in that time. This Client's own writes are seen at once.
	// Fresh, NearOff and a rule that says never prevail.
	HotAge time.Duration
	// InvalidateAgain, if set, is the time after which Invalidate, InvalidateTags and Refresh delete
	// a second time. Make it longer than the lag of the database replicas that the Loader reads.
	InvalidateAgain time.Duration
	// SoftTTL, if set, is the age from which a read also refreshes the value in the
	// background. It must be shorter than TTL.
	SoftTTL time.Duration
	// StaleIfError, if set, keeps a value that long beyond its TTL, to be served when
	// loading fails or outlasts the caller's deadline. MaxStale by default.
	StaleIfError time.Duration
	// NegativeTTL is how long a loader's ErrNotFound is cached: by default 30 s or TTL,
	// whichever is shorter. Negative: not at all.
	NegativeTTL time.Duration
	// Jitter shortens every life by a random fraction up to this one, so that entries
	// written together do not expire together; 0.1 by default. Negative: none.
	Jitter float64

	// LoadTimeout bounds a call of the Loader; 10 s by default. It also bounds, each by
	// itself, the waits for another process's load and for a place among Options.MaxLoads.
	LoadTimeout time.Duration
	// LoadRate, if set, is how many keys this Cache may load in any second; further misses
	// wait if their deadline allows it, and are otherwise ErrOverloaded. Without a deadline they wait
	// only with MaxStale. Unlike RateLimited it also holds while the cluster is healthy but empty.
	LoadRate int
	// NoRateWait refuses the misses beyond LoadRate at once, whatever their deadline.
	NoRateWait bool
	// NoBackoff turns the adaptation to the origin off: up to MaxLoads loads run, however many fail,
	// hang or slow each other down. To exempt single errors, see [KeyError].
	NoBackoff bool
	// MaxLoads, if set, is how many of Options.MaxLoads this Cache may use, so that a hung
	// origin leaves room for other caches. Both count each level of nested loaders apart.
	MaxLoads int
	// NoLease loads a missing key at once instead of waiting for another process that is
	// loading it. Invalidated values still cannot come back.
	NoLease bool
	// Policy decides what a read does when the cluster fails; by default MaxStale does, or else
	// QueryOrigin.
	Policy Policy

	// Plain stores each value as the Codec makes it, without a header or compression, so that programs
	// in other languages can GET and SET it. They must take JSON's null for a miss. It rules out
	// Version, tags, SoftTTL, StaleIfError and Chunk. All processes must agree on it.
	Plain bool
	// Compression applies to values of 1 KiB and more if it saves a tenth; S2 by default.
	// Every Cache reads all forms.
	Compression Compression
	// Chunk stores entries above MaxValue in parts. Without it Set refuses them with
	// ErrTooLarge, and Get returns them uncached.
	Chunk bool
	// MaxValue is the servers' max-value in bytes; 256 KiB by default.
	MaxValue int
	// MaxSize bounds an encoded value before compression, and so the memory that reading
	// one can take; 64 MiB by default.
	MaxSize int
}

// Compression is a method of compressing values.
type Compression uint8

// The methods of compression.
const (
	S2   Compression = iota // fast
	Zstd                    // smaller, but slower
	NoCompression
)

// Loader reads from the origin.
type Loader[K comparable, V any] interface {
	// Load returns the value of key, or an error that wraps ErrNotFound if there is none.
	// ctx has the values of the first caller's context, but ends only with LoadTimeout or
	// Close. A panic becomes an error of the waiting callers.
	Load(ctx context.Context, key K) (V, error)
}

// KeyError marks a Loader's error as its key's own, such as that of a row that cannot be read. It fails
// the callers of that load and is not cached, as any error, but never makes the Cache back off. The
// result has the text of err and wraps it; it is nil if err is.
func KeyError(err error) error { return loader.KeyError(err) }

// BatchLoader is a Loader that can also read several keys at once.
type BatchLoader[K comparable, V any] interface {
	Loader[K, V]
	// LoadMany returns the values that exist; a key left out counts as ErrNotFound. Any
	// error fails all keys, even one that wraps ErrNotFound.
	LoadMany(ctx context.Context, keys []K) (map[K]V, error)
}

// LoaderFunc makes a function a Loader.
type LoaderFunc[K comparable, V any] func(ctx context.Context, key K) (V, error)

// Load calls f.
func (f LoaderFunc[K, V]) Load(ctx context.Context, key K) (V, error) { return f(ctx, key) }

// BatchLoaderFunc makes a function a BatchLoader.
type BatchLoaderFunc[K comparable, V any] func(ctx context.Context, keys []K) (map[K]V, error)

// LoadMany calls f.
func (f BatchLoaderFunc[K, V]) LoadMany(ctx context.Context, keys []K) (map[K]V, error) {
	return f(ctx, keys)
}

// Load calls f with one key.
func (f BatchLoaderFunc[K, V]) Load(ctx context.Context, key K) (V, error) {
	rows, err := f(ctx, []K{key})
	row, found := rows[key]
	if err == nil && !found {
		err = ErrNotFound
	}
	return row, err
}

// hooked returns the functions of a Loader; the second is nil unless it is a BatchLoader.
func hooked[K comparable, V any](h hooks, cache string, l Loader[K, V]) (one func(context.Context, K) (V, error), many func(context.Context, []K) (map[K]V, error)) {
	one = func(ctx context.Context, key K) (V, error) { return hookedLoad(ctx, h, cache, 1, key, l.Load) }
	if batch, ok := l.(BatchLoader[K, V]); ok {
		many = func(ctx context.Context, keys []K) (map[K]V, error) {
			return hookedLoad(ctx, h, cache, len(keys), keys, batch.LoadMany)
		}
	}
	return one, many
}

// config translates the options, and checks those that package loader does not know.
func (o CacheOptions[K, V]) config(h hooks) (loader.Config[K, V], error) {
	var loaderFault, codecFault error
	if v := reflect.ValueOf(o.Loader); v.Kind() == reflect.Func && v.IsNil() {
		loaderFault = fmt.Errorf("%w: Loader is a nil function", ErrConfig)
	}
	if o.Codec == nil {
		o.Codec, codecFault = defaultCodec[V](), checkJSON(reflect.TypeFor[V]())
	}
	c := loader.Config[K, V]{
		Name: o.Name, Encode: o.Codec.Append, Decode: o.Codec.Decode,
		TTL: o.TTL, SoftTTL: o.SoftTTL, StaleIfError: o.StaleIfError, NegativeTTL: o.NegativeTTL, Jitter: o.Jitter,
		LoadTimeout: o.LoadTimeout, LoadRate: o.LoadRate, MaxLoads: o.MaxLoads, NoLease: o.NoLease,
		Chunk: o.Chunk, MaxValue: o.MaxValue, MaxSize: o.MaxSize, HotAge: o.HotAge,
		MaxStale: o.MaxStale, StaleAfter: o.StaleAfter, InvalidateAgain: o.InvalidateAgain, Version: o.Version, Tags: o.Tags,
		Plain: o.Plain, NoBackoff: o.NoBackoff, NoRateWait: o.NoRateWait, SecondLook: o.SecondLook,
	}
	if o.Loader != nil {
		c.Load, c.LoadMany = hooked(h, o.Name, o.Loader)
		_, c.OnlyMany = o.Loader.(BatchLoaderFunc[K, V])
	}
	if own, ok := o.Codec.(*codec[V]); ok && own.adopt != nil {
		c.Decode = own.adopt
	} else if ok {
		c.Adopt = own.take
	}
	if o.Key == nil && reflect.Zero(reflect.TypeFor[K]()).CanInt() {
		c.Number = func(k K) int64 { return reflect.ValueOf(k).Int() }
	}
	var err error
	c.Key, err = keyEncoder(o.Key)
	switch o.Compression {
	case S2:
		c.Compression = loader.S2
	case Zstd:
		c.Compression = loader.Zstd
	case NoCompression:
	default:
		err = errors.Join(err, fmt.Errorf("%w: Compression is %d; it must be S2, Zstd or NoCompression", ErrConfig, o.Compression))
	}
	return c, errors.Join(err, loaderFault, codecFault)
}
