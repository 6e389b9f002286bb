package local

import (
	"cmp"
	"encoding"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// JSON is made for values. It leaves some parts of a struct out without a word, and as the codec of
// keys it would then give one key the value of another. Such types are refused.

// jsonKeyCodec is jsonCodec, but fails for a string that is not UTF-8. JSON would replace its odd bytes.
type jsonKeyCodec[T any] struct{ jsonCodec[T] }

func (jsonKeyCodec[T]) Append(dst []byte, v T) ([]byte, error) {
	b, err := jsonv2.Marshal(v, json.DefaultOptionsV1(), jsontext.AllowInvalidUTF8(false))

	return append(dst, b...), err
}

// checkJSONKey fails if JSON leaves out a part by which keys of a type can differ.
func checkJSONKey(t reflect.Type, seen map[reflect.Type]bool) error {
	if seen[t] {
		return nil
	}
	seen[t] = true

	switch {
	case (t.Kind() == reflect.Pointer) || ((t.Kind() == reflect.Array) && !encodesItself(t)):
		return checkJSONKey(t.Elem(), seen)
	case t.Kind() != reflect.Struct:
		return nil
	}

	for f := range t.Fields() {
		if f.Anonymous && encodesItself(f.Type) {
			if t.NumField() > 1 {
				return fmt.Errorf("JSON would encode only the embedded %s of %v; give that field a name", f.Name, t)
			}
			return checkJSONKey(f.Type, seen)
		}
	}
	if encodesItself(t) {
		return nil
	}

	for f := range t.Fields() {
		isFlattened := f.Anonymous && ((f.Type.Kind() == reflect.Struct) || (f.Type.Kind() == reflect.Pointer))
		switch {
		case f.Name == "_":
			continue
		case (!f.IsExported() && !isFlattened) || (f.Tag.Get("json") == "-"):
			return fmt.Errorf("JSON would leave out the field %s of %v; export it", f.Name, t)
		}

		if err := checkJSONKey(f.Type, seen); err != nil {
			return err
		}
	}

	return checkJSONNames(t, map[string]bool{}, nil)
}

// checkJSONNames fails if two fields of a struct have one name in JSON, which then keeps one of them or neither.
// The fields of an embedded struct count as those of the structs around it, which are given as outer.
func checkJSONNames(t reflect.Type, taken map[string]bool, outer []reflect.Type) error {
	if slices.Contains(outer, t) {
		return fmt.Errorf("JSON would leave out the %v that is embedded in itself; give that field a name", t)
	}

	for f := range t.Fields() {
		tag, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		name := cmp.Or(tag, f.Name)
		inner := f.Type
		if inner.Kind() == reflect.Pointer {
			inner = inner.Elem()
		}

		switch {
		case f.Name == "_":
		case f.Anonymous && (tag == "") && (inner.Kind() == reflect.Struct):
			if err := checkJSONNames(inner, taken, append(outer, t)); err != nil {
				return err
			}
		case taken[name]:
			return fmt.Errorf("JSON would leave out one of two fields that it calls %s; rename that of %v", name, t)
		default:
			taken[name] = true
		}
	}

	return nil
}

func encodesItself(t reflect.Type) bool {
	return t.Implements(reflect.TypeFor[json.Marshaler]()) || t.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}
