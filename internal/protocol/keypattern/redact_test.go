package keypattern

import (
	"strings"
	"testing"
)

func TestRedactKeepsOnlyTheFirstWord(t *testing.T) {
	for key, want := range map[string]string{
		"session:9f8a7c":                    "session:*",
		"session:onlyletters:data":          "session:*",
		"user_v2/ann@example.com":           "user_v2/*",
		":1:django.contrib.cache:abc":       ":1:django.contrib.cache:*",
		"{user:17}:cart":                    "{user:*",
		"#tag:user:17":                      "#tag:*",
		"会话:abc":                            "会话:*",
		"":                                  "*",
		"secret":                            "*",
		"sess_9f8a7c":                       "*",
		"9f8a7c:data":                       "*",
		"token123456:data":                  "*",
		"123456789:cart:1":                  "*",
		"ann@example.com:cart":              "*",
		"line\nbreak:1":                     "*",
		strings.Repeat("a", maxShown) + ":": "*",
	} {
		if got := Redact(key); got != want {
			t.Errorf("Redact(%q) = %q, want %q", key, got, want)
		}
	}
}
