//go:build integration

package upgrade

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// The profile's class has more patterns than in 108dd9a, and that release tells few of its settings.
func TestProfileIsTheSameSettingBesideAnOlderMember(t *testing.T) {
	t.Parallel()

	old := oldBinary(t, "108dd9a")
	addrs := []string{freeAddr(t), freeAddr(t), freeAddr(t)}
	start := func(binary string, i int, flags ...string) {
		serve(t, binary, addrs[i], append(flags, "--seeds", strings.Join(addrs, ","), "--cluster-secret", "the secret of this test", "--profile", "production")...)
	}
	status := func(at, nodes int) (s controlapi.Status) {
		cluster(t, current, addrs[at], "wait", "--healthy", "--nodes", fmt.Sprint(nodes), "--timeout", limit.String())
		must(t, controlapi.Read(reply(t, addrs[at], "RING", "STATUS"), &s))
		return s
	}

	start(old, 0)
	start(current, 1)
	status(1, 2)
	must(t, reply(t, addrs[0], "RING", "CLASS", "SET", "logins high session:*").Err())
	must(t, reply(t, addrs[0], "RING", "MAXVALUE", "1mb").Err())

	for at := range 2 {
		if notes := fmt.Sprint(status(at, 2).Notes); strings.Contains(notes, "differ") || strings.Contains(notes, "overrules") {
			t.Errorf("member %d notes %s", at, notes)
		}
	}

	start(current, 2, "--max-value", "2mb")
	if s := status(1, 3); !slices.Equal(s.Differing, []string{"max-value"}) || !strings.Contains(fmt.Sprint(s.Notes), " and 1 more; 2mb on "+addrs[2]) {
		t.Error(s.Notes)
	}
}
