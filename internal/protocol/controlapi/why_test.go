package controlapi

import (
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/hotkey"
)

func TestWhyDoesNotAnswerForAnotherKey(t *testing.T) {
	for _, key := range []string{"user:1", `"user:1"`, "a b", "\xac\xed\x00\x05", `a\b`, "a*", `"`, "", "商品"} {
		for _, typed := range []string{key, hotkey.Quote(key)} {
			if got := TypedKey(typed); got != key {
				t.Errorf("%q is read as %q, want %q", typed, got, key)
			}
		}
	}
}
