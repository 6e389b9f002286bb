package client

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"time"
	"unsafe"
)

// Codec turns values into bytes and back. It must be safe for concurrent use. The codecs
// of package local fit here too.
type Codec[V any] interface {
	// Append appends the encoding of v to dst.
	Append(dst []byte, v V) ([]byte, error)
	// Decode returns the value that b encodes. It must neither change nor keep b. A
	// cached entry that it refuses counts as a miss.
	Decode(b []byte) (V, error)
}

type codec[V any] struct {
	encode func([]byte, V) ([]byte, error)
	decode func([]byte) (V, error)
	adopt  func([]byte) (V, error) // optional: decode for bytes that will never change
	take   func([]byte) V          // optional: decode for bytes that nobody else has
}

func (c *codec[V]) Append(dst []byte, v V) ([]byte, error) { return c.encode(dst, v) }
func (c *codec[V]) Decode(b []byte) (V, error)             { return c.decode(b) }

// JSON returns the codec of encoding/json, which leaves out unexported fields.
func JSON[V any]() Codec[V] {
	return &codec[V]{
		encode: func(dst []byte, v V) ([]byte, error) {
			b, err := json.Marshal(&v) // by pointer, to find methods of either receiver
			return append(dst, b...), err
		},
		decode: func(b []byte) (v V, err error) {
			err = json.Unmarshal(b, &v)
			return v, err
		},
	}
}

// Raw returns the codec that stores strings and byte slices as they are.
func Raw[V ~string | ~[]byte]() Codec[V] {
	c := &codec[V]{
		encode: func(dst []byte, v V) ([]byte, error) { return append(dst, v...), nil },
		decode: func(b []byte) (V, error) { return V(append([]byte{}, b...)), nil },
	}
	if reflect.TypeFor[V]().Kind() == reflect.String {
		c.decode = func(b []byte) (V, error) { return V(b), nil } // the conversion copies
		c.adopt = func(b []byte) (V, error) { return V(unsafe.String(unsafe.SliceData(b), len(b))), nil }
	} else {
		c.take = func(b []byte) V { return V(b) }
	}
	return c
}

// Binary returns the codec of a type with AppendBinary and UnmarshalBinary, as in
// Binary[time.Time]().
func Binary[V any, P interface {
	*V
	encoding.BinaryAppender
	encoding.BinaryUnmarshaler
}]() Codec[V] {
	return &codec[V]{
		encode: func(dst []byte, v V) ([]byte, error) { return P(&v).AppendBinary(dst) },
		decode: func(b []byte) (v V, err error) {
			err = P(&v).UnmarshalBinary(b)
			return v, err
		},
	}
}

func defaultCodec[V any]() Codec[V] {
	for _, raw := range []any{Raw[string](), Raw[[]byte]()} {
		if c, ok := raw.(Codec[V]); ok {
			return c
		}
	}
	return JSON[V]()
}

// keyEncoder returns the function that turns keys into text.
func keyEncoder[K comparable](own func(K) string) (func(K) (string, error), error) {
	t := reflect.TypeFor[K]()
	switch zero := reflect.Zero(t); {
	case own != nil:
		return func(k K) (string, error) { return own(k), nil }, nil
	case t.Kind() == reflect.String:
		return func(k K) (string, error) { return reflect.ValueOf(k).String(), nil }, nil
	case zero.CanInt():
		return func(k K) (string, error) { return strconv.FormatInt(reflect.ValueOf(k).Int(), 10), nil }, nil
	case zero.CanUint():
		return func(k K) (string, error) { return strconv.FormatUint(reflect.ValueOf(k).Uint(), 10), nil }, nil
	case textHidesFields(t), (t.Kind() == reflect.Pointer) && textHidesFields(t.Elem()):
		return structKey[K]()
	case reflect.PointerTo(t).Implements(textMarshaler):
		return func(k K) (string, error) { return keyText(&k) }, nil
	case t.Kind() == reflect.Pointer && t.Implements(textMarshaler):
		return func(k K) (string, error) { return keyText(k) }, nil
	case t.Kind() == reflect.Struct:
		return structKey[K]()
	}
	return nil, fmt.Errorf("%w: keys of type %v have no text form; set CacheOptions.Key", ErrConfig, t)
}

// keyText encodes a pointer that is a TextMarshaler.
func keyText(key any) (string, error) {
	if reflect.ValueOf(key).IsNil() {
		return "", fmt.Errorf("%w: the key is nil", ErrConfig)
	}
	if t, ok := key.(*time.Time); ok {
		key = t.UTC() // one instant is one key in every time zone
	}
	text, err := key.(encoding.TextMarshaler).MarshalText()
	return string(text), err
}

// checkJSON refuses types that plainly cannot come back from JSON.
func checkJSON(t reflect.Type) error {
	for seen := map[reflect.Type]bool{}; !seen[t]; t = t.Elem() {
		seen[t] = true
		p := reflect.PointerTo(t)
		switch k := t.Kind(); {
		case p.Implements(reflect.TypeFor[json.Unmarshaler]()), p.Implements(reflect.TypeFor[encoding.TextUnmarshaler]()):
		case k == reflect.Pointer, k == reflect.Slice, k == reflect.Array, k == reflect.Map:
			continue
		case k == reflect.Interface && t.NumMethod() > 0, k == reflect.Func, k == reflect.Chan:
			return fmt.Errorf("%w: JSON cannot decode a %v; use a concrete data type or set CacheOptions.Codec", ErrConfig, t)
		case k == reflect.Struct && t.NumField() > 0 && !slices.ContainsFunc(reflect.VisibleFields(t), reflect.StructField.IsExported):
			return fmt.Errorf("%w: %v has no exported fields for JSON to store; export them or set CacheOptions.Codec", ErrConfig, t)
		}
		break
	}
	return nil
}
