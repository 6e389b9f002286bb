package local

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"unsafe"
)

// Codec turns values of T into bytes and back. Its methods may be called by many
// goroutines at once. As the codec of keys, equal keys must give equal bytes and
// different keys different bytes.
type Codec[T any] interface {
	// Append appends the encoding of v to dst and returns it.
	Append(dst []byte, v T) ([]byte, error)
	// Decode returns the value that b encodes. b is borrowed until Decode
	// returns: what it returns must not point into it.
	Decode(b []byte) (T, error)
}

// JSON returns a codec by encoding/json: for values whose encoding is not worth
// writing by hand. As the codec of keys, NewCache refuses it for a struct of which it would leave a part out.
func JSON[T any]() Codec[T] { return jsonCodec[T]{} }

type jsonCodec[T any] struct{}

func (jsonCodec[T]) Append(dst []byte, v T) ([]byte, error) {
	b, err := json.Marshal(v)
	return append(dst, b...), err
}

func (jsonCodec[T]) Decode(b []byte) (v T, err error) {
	err = json.Unmarshal(b, &v)
	return v, err
}

// defaultCodec returns the codec of a T that is a string, a []byte, an integer,
// a float or a bool, or a named type of one of these; otherwise nil.
func defaultCodec[T any]() Codec[T] {
	t := reflect.TypeFor[T]()
	switch k := t.Kind(); k {
	case reflect.String:
		return stringCodec[T]{}
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 {
			return bytesCodec[T]{}
		}
	case reflect.Int:
		return intCodec[T, int]{}
	case reflect.Int8:
		return intCodec[T, int8]{}
	case reflect.Int16:
		return intCodec[T, int16]{}
	case reflect.Int32:
		return intCodec[T, int32]{}
	case reflect.Int64:
		return intCodec[T, int64]{}
	case reflect.Uint:
		return uintCodec[T, uint]{}
	case reflect.Uint8:
		return uintCodec[T, uint8]{}
	case reflect.Uint16:
		return uintCodec[T, uint16]{}
	case reflect.Uint32:
		return uintCodec[T, uint32]{}
	case reflect.Uint64:
		return uintCodec[T, uint64]{}
	case reflect.Uintptr:
		return uintCodec[T, uintptr]{}
	case reflect.Float32, reflect.Float64, reflect.Bool:
		return fixedCodec[T]{k}
	}
	return nil
}

// The codecs below look at a T through a pointer of its kind's basic type. That
// is sound because defaultCodec chose them by the kind, and types of one kind
// have one layout.
func as[B, T any](v *T) *B { return (*B)(unsafe.Pointer(v)) }

type stringCodec[T any] struct{}

func (stringCodec[T]) Append(dst []byte, v T) ([]byte, error) {
	return append(dst, *as[string](&v)...), nil
}

func (stringCodec[T]) Decode(b []byte) (v T, err error) {
	*as[string](&v) = string(b)
	return v, nil
}

type bytesCodec[T any] struct{}

func (bytesCodec[T]) Append(dst []byte, v T) ([]byte, error) {
	return append(dst, *as[[]byte](&v)...), nil
}

func (bytesCodec[T]) Decode(b []byte) (v T, err error) {
	*as[[]byte](&v) = append([]byte{}, b...)
	return v, nil
}

// intCodec writes a T whose underlying type is N as a zigzag varint.
type intCodec[T any, N int | int8 | int16 | int32 | int64] struct{}

func (intCodec[T, N]) Append(dst []byte, v T) ([]byte, error) {
	return binary.AppendVarint(dst, int64(*as[N](&v))), nil
}

func (intCodec[T, N]) Decode(b []byte) (v T, err error) {
	n, size := binary.Varint(b)
	if size <= 0 || size != len(b) || int64(N(n)) != n {
		return v, badEncoding[T](b)
	}
	*as[N](&v) = N(n)
	return v, nil
}

// uintCodec writes a T whose underlying type is N as a varint.
type uintCodec[T any, N uint | uint8 | uint16 | uint32 | uint64 | uintptr] struct{}

func (uintCodec[T, N]) Append(dst []byte, v T) ([]byte, error) {
	return binary.AppendUvarint(dst, uint64(*as[N](&v))), nil
}

func (uintCodec[T, N]) Decode(b []byte) (v T, err error) {
	n, size := binary.Uvarint(b)
	if size <= 0 || size != len(b) || uint64(N(n)) != n {
		return v, badEncoding[T](b)
	}
	*as[N](&v) = N(n)
	return v, nil
}

// fixedCodec writes a float as its bits, and a bool as 0 or 1.
type fixedCodec[T any] struct{ kind reflect.Kind }

func (c fixedCodec[T]) Append(dst []byte, v T) ([]byte, error) {
	switch c.kind {
	case reflect.Float32:
		return binary.LittleEndian.AppendUint32(dst, *as[uint32](&v)), nil
	case reflect.Float64:
		return binary.LittleEndian.AppendUint64(dst, *as[uint64](&v)), nil
	}
	return append(dst, *as[byte](&v)), nil
}

func (c fixedCodec[T]) Decode(b []byte) (v T, err error) {
	switch {
	case c.kind == reflect.Float32 && len(b) == 4:
		*as[uint32](&v) = binary.LittleEndian.Uint32(b)
	case c.kind == reflect.Float64 && len(b) == 8:
		*as[uint64](&v) = binary.LittleEndian.Uint64(b)
	case c.kind == reflect.Bool && len(b) == 1 && b[0] <= 1:
		*as[bool](&v) = b[0] == 1
	default:
		err = badEncoding[T](b)
	}
	return v, err
}

var errEncoding = errors.New("not an encoding of this type")

func badEncoding[T any](b []byte) error {
	return fmt.Errorf("local: %d bytes as %s: %w", len(b), reflect.TypeFor[T](), errEncoding)
}
