package doors

import (
	"fmt"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
)

// underCompressRule returns the probes that fit one of the node's rules of compression.
func (s *site) underCompressRule() (letters string) {
	var state controlapi.Compression
	s.root.read(&state, "RING", "COMPRESSION")

	for _, r := range state.Rules {
		pattern, err := keypattern.Parse(r.Keys)
		check(s.t, err)
		for _, p := range probes {
			if pattern.Matches(keypattern.Unquote(fmt.Sprintf("db%s:%q", p.db, p.key))) {
				letters += p.letter
			}
		}
	}
	return letters
}

func TestCompressedSizesAreForUsersWhoMayReadAllKeysOfTheRule(t *testing.T) {
	s := newSite(t)
	s.root.must("RING", "COMPRESS", "SET", "*")

	for _, user := range spellers {
		c := s.addUser(user.name, user.rules)
		var state controlapi.Compression
		c.read(&state, "RING", "COMPRESSION")

		limited := user.name != "full"
		if len(state.Rules) != 1 || state.Rules[0].Hidden != limited {
			t.Errorf("%s is told %+v", user.name, state)
		}
		if reply := c.do("RING", "COMPRESSION", "TRY", `db5:""*`); refused(reply) != limited {
			t.Errorf("%s tries another database: %s", user.name, reply)
		}
	}
}
