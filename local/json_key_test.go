package local

import (
	"errors"
	"testing"
	"time"
)

func openWithJSONKeys[K comparable](t *testing.T) (*Cache[K, int], error) {
	c, err := NewCache(Options{MaxMemory: 1 << 20}, Codecs[K, int]{Key: JSON[K]()})
	if err == nil {
		t.Cleanup(func() { c.Close() })
	}

	return c, err
}

func refusesJSONKeys[K comparable](t *testing.T, want bool) {
	t.Helper()
	if _, err := openWithJSONKeys[K](t); errors.Is(err, ErrConfig) != want {
		t.Errorf("keys of type %T: %v; want a refusal: %v", *new(K), err, want)
	}
}

func TestJSONIsRefusedForKeysThatItWouldConfuse(t *testing.T) {
	type (
		tenantDay struct {
			time.Time
			Tenant string
		}
		named struct {
			Day    time.Time
			Tenant string
		}
		user  struct{ ID int }
		order struct{ ID int }
	)

	refusesJSONKeys[tenantDay](t, true)
	refusesJSONKeys[struct{ tenantDay }](t, true)
	refusesJSONKeys[[2]tenantDay](t, true)
	refusesJSONKeys[struct{ ID, tenant string }](t, true)
	refusesJSONKeys[struct {
		Tenant string `json:"-"`
	}](t, true)

	// Of fields with one name JSON keeps the outermost, or none.
	refusesJSONKeys[struct {
		user
		order
	}](t, true)
	refusesJSONKeys[struct {
		user
		ID string
	}](t, true)
	refusesJSONKeys[struct {
		*user
		Order int `json:"ID,omitempty"`
	}](t, true)

	refusesJSONKeys[struct {
		user
		order `json:"order"`
	}](t, false)
	refusesJSONKeys[struct{ Buyer, Seller user }](t, false)
	refusesJSONKeys[named](t, false)
	refusesJSONKeys[struct{ named }](t, false)
	refusesJSONKeys[struct{ time.Time }](t, false)
	refusesJSONKeys[time.Time](t, false)
}

func TestJSONKeysKeepTheirSpellingUnlessTheyAreNotUTF8(t *testing.T) {
	type key struct{ Name string }
	c, err := openWithJSONKeys[key](t)
	if err != nil {
		t.Fatal(err)
	}

	if err := c.Set(key{"\xff"}, 1, 0); err == nil {
		t.Error("a key that is not UTF-8 was stored, want an error: it would share its entry with others")
	}

	if err := c.Set(key{"<é>"}, 1, 0); err != nil {
		t.Fatal(err)
	}
	name, _ := JSON[key]().Append(nil, key{"<é>"})
	if _, ok := c.Bytes().Get(nil, name); !ok {
		t.Errorf("no entry is called %s, want the name that JSON gives", name)
	}
}
