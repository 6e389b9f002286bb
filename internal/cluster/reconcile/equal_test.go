package reconcile

import (
	"reflect"
	"testing"
)

// A field that Equal forgets would give one slot the history of another.
func TestEqualSeesEveryFieldOfAHistory(t *testing.T) {
	var a, b History
	change := func(path string, x, y reflect.Value, set func(reflect.Value)) {
		set(x)
		if a.Equal(&b) || b.Equal(&a) {
			t.Errorf("a difference in %s is overlooked", path)
		}

		set(y)
		if !a.Equal(&b) {
			t.Fatalf("histories with the same %s differ", path)
		}
	}

	var visit func(path string, x, y reflect.Value)
	visit = func(path string, x, y reflect.Value) {
		switch x.Kind() {
		case reflect.Struct:
			for i := range x.NumField() {
				visit(path+"."+x.Type().Field(i).Name, x.Field(i), y.Field(i))
			}
		case reflect.Pointer:
			change(path, x, y, func(v reflect.Value) { v.Set(reflect.New(v.Type().Elem())) })
			visit(path, x.Elem(), y.Elem())
		case reflect.Slice:
			change(path, x, y, func(v reflect.Value) { v.Set(reflect.MakeSlice(v.Type(), 1, 1)) })
			visit(path, x.Index(0), y.Index(0))
		case reflect.Array:
			visit(path, x.Index(0), y.Index(0))
		case reflect.Bool:
			change(path, x, y, func(v reflect.Value) { v.SetBool(true) })
		default:
			change(path, x, y, func(v reflect.Value) { v.Set(reflect.ValueOf(1).Convert(v.Type())) })
		}
	}

	visit("History", reflect.ValueOf(&a).Elem(), reflect.ValueOf(&b).Elem())
}
