package acl

import (
	"testing"

	"github.com/ringcache/ringcache/internal/lib/glob"
	"github.com/ringcache/ringcache/internal/protocol/command"
)

func TestDeletingByPrefixNeedsAllOfItsKeys(t *testing.T) {
	cmd := command.ByID(command.DelPrefix)
	for _, tc := range []struct {
		pattern, prefix string
		may             access
		allowed         bool
	}{
		{"app:*", "app:", writes, true},
		{"app:*", "app:user:", writes, true},
		{"t?:*:page:*", "t1:x:page:", writes, true},
		{"app:*", "app", writes, false},
		{"app:*", "app:", reads, false},
		{"app:1", "app:1", writes, false},
		{"app:*:x", "app:1:x", writes, false},
		{`app:\*`, "app:*", writes, false},
		{"app:*[^a*", "app:b", writes, false},
	} {
		s := selector{keys: []keyPattern{{glob.New([]byte(tc.pattern)), tc.may}}}
		if err := s.apply("+delprefix"); err != nil {
			t.Fatal(err)
		}
		if d := s.check(0, cmd, [][]byte{[]byte("DELPREFIX"), []byte(tc.prefix)}); (d.Reason == Allowed) != tc.allowed {
			t.Errorf("%+v: %+v", tc, d)
		}
	}
}
