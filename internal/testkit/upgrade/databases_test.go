//go:build integration

package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

func TestDatabasesWaitForTheLastOlderMember(t *testing.T) {
	addrs := []string{freeAddr(t), freeAddr(t)}
	start := func(binary string, i, members int) *proc.Process {
		p := serve(t, binary, addrs[i], "--seeds", strings.Join(addrs, ","), "--cluster-secret", "the secret of this test", "--join-steps", "1")
		cluster(t, current, addrs[i], "wait", "--healthy", "--nodes", fmt.Sprint(members), "--timeout", limit.String())
		return p
	}
	old := start(oldBinary(t, oldest), 0, 1)
	start(current, 1, 2)
	conn, err := respclient.Dial(t.Context(), addrs[1], respclient.Options{Password: password, DialTimeout: limit, StallAfter: limit})
	must(t, err)
	defer conn.Close()
	do := func(line string) string {
		v, err := conn.Do(t.Context(), resp.AppendCommandStrings(nil, strings.Fields(line)...))
		must(t, err)
		return v.Text()
	}
	key := "k"
	for do("SET "+key+" zero") != "OK" { // one of this node
		key += "k"
	}
	for _, line := range []string{"MOVE " + key + " 1", "SELECT 1", "SET " + key + " one"} {
		if got := do(line); !strings.HasPrefix(got, "RCUPGRADE member "+addrs[0]) {
			t.Errorf("%s beside an older member: %s", line, got)
		}
	}
	do("FLUSHDB") // of a client that has ignored the refusal
	must(t, old.Term(t.Context(), limit))
	cluster(t, current, addrs[1], "wait", "--healthy", "--nodes", "1", "--absence", "0", "--timeout", limit.String())
	if got := do("SET "+key+" one") + do("SELECT 0") + do("GET "+key); got != "OKOKzero" {
		t.Errorf("after the older member has left: %s", got)
	}
}
