package keypattern

import "testing"

func TestWhyDoesNotAnswerForAnotherKey(t *testing.T) {
	for _, key := range []string{"user:1", `"user:1"`, "a b", "\xac\xed\x00\x05", `a\b`, "a*", `"`, "", "商品"} {
		for _, typed := range []string{key, Quote(key)} {
			if got, err := Typed(typed); err != nil || got.Name() != key {
				t.Errorf("%q is read as %q, want %q", typed, got, key)
			}
		}
	}
}
