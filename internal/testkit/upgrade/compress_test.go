//go:build integration

package upgrade

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

func TestAJoinerLearnsRulesOfCompressionPastAnOlderMember(t *testing.T) {
	addrs := []string{freeAddr(t), freeAddr(t), freeAddr(t)}
	flags := []string{"--seeds", addrs[0], "--cluster-secret", "the secret of this test", "--join-steps", "1"}

	serve(t, oldBinary(t, "46a1007"), addrs[0], flags...)
	serve(t, current, addrs[1], flags...)
	cluster(t, current, addrs[1], "wait", "--healthy", "--nodes", "2", "--timeout", limit.String())
	must(t, reply(t, addrs[1], "RING", "COMPRESS", "SET", `db3:"page:"*`).Err())

	serve(t, current, addrs[2], flags...)
	cluster(t, current, addrs[2], "wait", "--healthy", "--nodes", "3", "--timeout", limit.String())
	if info := reply(t, addrs[2], "INFO", "compress").Text(); !strings.Contains(info, "ringcache_compress_rules:1") {
		t.Errorf("the joiner says %s", info)
	}

	var state controlapi.Compression
	must(t, controlapi.Read(reply(t, addrs[2], "RING", "COMPRESSION"), &state))
	if !slices.Contains(state.Silent, addrs[0]) {
		t.Errorf("the older member is not named: %+v", state)
	}

	cluster(t, current, addrs[0], "memory") // which also asks about compression
}
