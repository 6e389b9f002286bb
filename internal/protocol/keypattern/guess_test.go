package keypattern

import "testing"

func TestGuess(t *testing.T) {
	for key, want := range map[string]string{
		"page:17": "page:*", "page:home": "page:*", "shop:v2:user:17:cart": "shop:v2:user:*", ":1:views.decorators.cache.a1b2": ":1:views.decorators.*",
		"user_17": "user_*", "user17": "user*", "{user:17}:cart": "{user:*", "/api/items/3": "/api/items/*", "mail:a@b.org": "mail:*",
		":1:homepage": ":1:homepage", ":1:product_7": ":1:product_*", "frontpage": "frontpage", "17": "17", "": `""`, "a b:1": `"a b:"*`,
	} {
		if got := Guess(key).String(); got != want {
			t.Errorf("%q: %s, want %s", key, got, want)
		}
	}
}

func TestNextPart(t *testing.T) {
	for _, tt := range []struct{ asked, key, want string }{
		{"", "user:42:name", "user:"},
		{"user:", "user:42:name", "user:42:"},
		{"user:", "user:42", ""},
		{"", "laravel_cache_:users", "laravel_cache_:"},
		{"", "sess_a81f", "sess_"},
		{"", "item4711", "item"},
		{"item", "item4711", ""},
		{"", "\xff\x00/x", "\xff\x00/"},
		{"greeting", "greeting", ""},
	} {
		if got := string(NextPart([]byte(tt.key), len(tt.asked))); got != tt.want {
			t.Errorf("%q below %q: %q, want %q", tt.key, tt.asked, got, tt.want)
		}
	}
}
