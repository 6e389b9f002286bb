package cli

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

func TestLargeCommandsOnCollectionsBrokeTheMemoryBound(t *testing.T) {
	const limit, beside = 128 << 20, 48 << 20
	// A node uses its bound to the last few MiB, and a busy machine delays its collector. Without
	// asking for room, these commands take 60 MiB more.
	const slack = 16 << 20
	clients, member := 6, 1000
	if os.Getenv("RINGCACHE_LONG") == "1" {
		clients, member = 12, 40
	}
	encode := func(line string) []byte { return resp.AppendCommandStrings(nil, strings.Fields(line)...) }
	// Two sets of 12 MB, a hash with a large field, and then strings until memory is full.
	var fill []byte
	members, replies := 12_000_000/(member+8)/100*100, 2
	for i := range 2 * members / 100 {
		args := []string{"SADD", []string{"a", "b"}[i%2]}
		for j := range 100 {
			args = append(args, fmt.Sprintf("%0*d", member, 100*i+j))
		}
		fill, replies = resp.AppendCommandStrings(fill, args...), replies+1
	}
	value := strings.Repeat("v", 250_000)
	fill = slices.Concat(fill, encode("HSET h f "+value), encode("SADD one "+value))
	for i := range 2400 {
		fill, replies = append(fill, encode(fmt.Sprintf("SETRANGE k%d 49999 x", i))...), replies+1
	}
	base := freePorts(t, 1)
	addr := devAddr(base)
	p := start(t, command(t, nil, "serve", "--single", "--addr", addr, "--max-memory", "128mb"))
	union := fmt.Sprint(2 * members)
	for _, tc := range []struct{ lines, want string }{
		{"SUNION a b", "*" + union},
		{"SUNIONSTORE d a b; DEL d", ":"},
		{"HMGET h" + strings.Repeat(" f", 120), "*120"},
		{"SRANDMEMBER one -120", "*120"},
		{"MULTI; SMEMBERS a; SMEMBERS b; EXEC", "*2\r\n*"},
	} {
		contains(t, lastReply(t, addr, fill, replies), ":50000")
		var pipeline [][]byte
		for line := range strings.SplitSeq(tc.lines, "; ") {
			pipeline = append(pipeline, encode(line))
		}
		var wg sync.WaitGroup
		for range clients {
			wg.Go(func() {
				if got := lastReply(t, addr, bytes.Join(pipeline, nil), len(pipeline)); !strings.HasPrefix(got, tc.want) {
					t.Errorf("%.40s: the reply is %q, want %q", tc.lines, got, tc.want)
				}
			})
		}
		wg.Wait()
		peak := peakOf(t, p.cmd.Process.Pid)
		t.Logf("%.40s: peak %d MiB", tc.lines, peak>>20)
		if peak > limit+beside+slack {
			t.Fatalf("want at most %d MiB", (limit+beside+slack)>>20)
		}
	}
}
