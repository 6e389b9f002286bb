package client

import (
	"cmp"
	"encoding"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// keyEscaper keeps separators out of values. Braces would make a hash tag.
var keyEscaper = strings.NewReplacer("%", "%25", ":", "%3A", "=", "%3D", "{", "%7B", "}", "%7D")

var textMarshaler = reflect.TypeFor[encoding.TextMarshaler]()

// keyField is a leaf of a struct key.
type keyField struct {
	name string // such as "Region.ID" or "Path.2"
	path []int  // of fields and elements
	text func(reflect.Value) (string, error)
}

// structKey returns the encoder of a struct, or of a pointer to one: "Name=value" for each field, sorted by name and joined by
// colons. With the names in it, no change of the struct gives an old key a new meaning.
func structKey[K comparable]() (func(K) (string, error), error) {
	t := reflect.TypeFor[K]()
	spelt := t
	if t.Kind() == reflect.Pointer {
		spelt = t.Elem()
	}
	fields, err := keyFields(spelt, "", nil)
	if err != nil {
		return nil, fmt.Errorf("%w: keys of type %v have no text form: %w; set CacheOptions.Key", ErrConfig, t, err)
	}
	slices.SortFunc(fields, func(a, b keyField) int { return cmp.Compare(a.name, b.name) })
	return func(key K) (string, error) {
		var b strings.Builder
		whole := reflect.Indirect(reflect.ValueOf(&key).Elem())
		if !whole.IsValid() {
			return "", fmt.Errorf("%w: the key is nil", ErrConfig)
		}
		for i, f := range fields {
			text, err := f.text(descend(whole, f.path))
			if err != nil {
				return "", fmt.Errorf("field %s: %w", f.name, err)
			}
			if i > 0 {
				b.WriteByte(':')
			}
			b.WriteString(f.name)
			b.WriteByte('=')
			b.WriteString(keyEscaper.Replace(text))
		}
		return b.String(), nil
	}, nil
}

func descend(v reflect.Value, path []int) reflect.Value {
	for _, i := range path {
		if v.Kind() == reflect.Array {
			v = v.Index(i)
		} else {
			v = v.Field(i)
		}
	}
	return v
}

// keyFields lists the leaves of a type, unexported ones too: they make keys differ like any other.
func keyFields(t reflect.Type, name string, path []int) (fields []keyField, err error) {
	if text := leafText(t); text != nil {
		return []keyField{{name, path, text}}, nil
	}
	add := func(inner reflect.Type, own string, i int) {
		if err == nil && own != "_" {
			var more []keyField
			more, err = keyFields(inner, strings.TrimPrefix(name+"."+own, "."), append(slices.Clone(path), i))
			fields = append(fields, more...)
		}
	}
	switch t.Kind() {
	case reflect.Struct:
		for i := range t.NumField() {
			add(t.Field(i).Type, t.Field(i).Name, i)
		}
	case reflect.Array:
		for i := range t.Len() {
			add(t.Elem(), strconv.Itoa(i), i)
		}
	default:
		err = fmt.Errorf("field %s is a %v", name, t)
	}
	return fields, err
}

// leafText returns how to spell a value, or nil if it has parts or no text form.
func leafText(t reflect.Type) func(reflect.Value) (string, error) {
	switch zero := reflect.Zero(t); {
	case t.Kind() == reflect.String:
		return func(v reflect.Value) (string, error) { return v.String(), nil }
	case t.Kind() == reflect.Bool:
		return func(v reflect.Value) (string, error) { return strconv.FormatBool(v.Bool()), nil }
	case zero.CanInt():
		return func(v reflect.Value) (string, error) { return strconv.FormatInt(v.Int(), 10), nil }
	case zero.CanUint():
		return func(v reflect.Value) (string, error) { return strconv.FormatUint(v.Uint(), 10), nil }
	case zero.CanFloat(): // adding 0 makes -0 the 0 that it equals
		return func(v reflect.Value) (string, error) { return strconv.FormatFloat(v.Float()+0, 'g', -1, t.Bits()), nil }
	case reflect.PointerTo(t).Implements(textMarshaler) && !embedsText(t):
		return func(v reflect.Value) (string, error) {
			return keyText(reflect.NewAt(t, v.Addr().UnsafePointer()).Interface())
		}
	case t.Kind() == reflect.Array && t.Elem().Kind() == reflect.Uint8:
		return func(v reflect.Value) (string, error) { return fmt.Sprintf("%x", v.Bytes()), nil }
	}
	return nil
}

// textHidesFields tells whether a struct's MarshalText may know only one of several fields. That of
// struct{ time.Time; Tenant string } is the time's, and would give all tenants one key. So would that
// of a struct which embeds this one and nothing else.
func textHidesFields(t reflect.Type) bool {
	var seen []reflect.Type // a struct can embed a pointer to itself
	for embedsText(t) && !slices.Contains(seen, t) {
		if t.NumField() > 1 {
			return true
		}

		seen = append(seen, t)
		t = t.Field(0).Type
		if t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
	}

	return false
}

// embedsText tells whether a struct may have its MarshalText from an embedded field, which knows
// nothing of the others.
func embedsText(t reflect.Type) bool {
	if t.Kind() != reflect.Struct {
		return false
	}
	for f := range t.Fields() {
		if f.Anonymous && (f.Type.Implements(textMarshaler) || reflect.PointerTo(f.Type).Implements(textMarshaler)) {
			return true
		}
	}
	return false
}
