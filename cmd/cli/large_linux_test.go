package cli

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// peakOf returns the most bytes that a process has had resident.
func peakOf(t *testing.T, pid int) int {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	kb, err := strconv.Atoi(strings.Fields(rest)[0])
	if err != nil {
		t.Fatal(err)
	}
	return kb << 10
}

// lastReply sends a pipeline on a connection of its own, and returns the start of its n-th reply.
func lastReply(t *testing.T, addr string, pipeline []byte, n int) string {
	x, err := respclient.DialExclusive(t.Context(), addr, respclient.Options{Proto: 2, DialTimeout: callLimit})
	if err != nil {
		return err.Error()
	}
	defer x.Close()
	reply, err := x.Do(pipeline, n-1, time.Now().Add(callLimit))
	if err != nil {
		return err.Error()
	}
	return string(reply[:min(len(reply), 100)])
}

func TestLargeCommandsBrokeTheMemoryBound(t *testing.T) {
	const limit, beside = 64 << 20, 48 << 20
	value := strings.Repeat("v", 250_000)
	encode := func(args ...string) []byte { return resp.AppendCommandStrings(nil, args...) }
	repeated := func(n int, head []string, each ...string) []byte {
		return encode(append(head, slices.Repeat(each, n)...)...)
	}
	transaction := func(n int, args ...string) []byte {
		return slices.Concat(encode("MULTI"), bytes.Repeat(encode(args...), n), encode("EXEC"))
	}
	var fill []byte
	for i := range 1400 {
		fill = append(fill, encode("SETRANGE", fmt.Sprint("k", i), "49999", "x")...)
	}
	// The key is read often, so that it outlives the evictions that make room for its reply.
	fill = slices.Concat(fill, encode("SET", "large", value), bytes.Repeat(encode("GETRANGE", "large", "0", "0"), 8))
	for _, tc := range []struct {
		name, want       string
		clients, replies int
		pipeline         []byte
		flags            []string
	}{
		{"MSET of 30 MB", "+OK", 1, 1, repeated(120, []string{"MSET"}, "k", value), nil},
		{"the same on a goroutine", "+OK", 1, 1, repeated(120, []string{"MSET"}, "k", value), []string{"--io", "std"}},
		{"MSET of 60 MB", "-RCBUSY", 1, 1, repeated(240, []string{"MSET"}, "k", value), nil},
		{"forty of 750 KB", "+OK", 40, 1, repeated(3, []string{"MSET"}, "k", value), nil},
		{"transaction", "*100", 1, 102, transaction(100, "SET", "k", value), nil},
		{"arguments of a script", ":120", 1, 1, repeated(120, []string{"EVAL", "return #ARGV", "0"}, value), nil},
		{"many arguments", ":0", 1, 1, repeated(400_000, []string{"DEL"}, "x"), nil},
		{"two replies of 30 MB", "*120", 1, 2, bytes.Repeat(repeated(120, []string{"MGET"}, "large"), 2), nil},
		{"reply of a transaction", "*120", 1, 122, transaction(120, "GET", "large"), nil},
		{"through the node's proxy", "+OK", 1, 1, repeated(32, []string{"MSET"}, "k", value), []string{"--timeout", "1m", "--proxy-addr"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			base := freePorts(t, 2)
			addr, flags := devAddr(base), tc.flags
			if slices.Contains(flags, "--proxy-addr") {
				addr = devAddr(base + 1)
				flags = append(flags, addr)
			}
			p := start(t, command(t, nil, append([]string{"serve", "--single", "--addr", devAddr(base), "--max-memory", "64mb"}, flags...)...))
			contains(t, lastReply(t, devAddr(base), fill, 1409), "$1")
			var wg sync.WaitGroup
			for range tc.clients {
				wg.Go(func() {
					if got := lastReply(t, addr, tc.pipeline, tc.replies); !strings.HasPrefix(got, tc.want) {
						t.Errorf("the reply is %q, want %s", got, tc.want)
					}
				})
			}
			wg.Wait()
			peak := peakOf(t, p.cmd.Process.Pid)
			keys, _ := strconv.Atoi(strings.TrimPrefix(call(t, devAddr(base), "DBSIZE"), ":"))
			t.Logf("peak %d MiB, %d keys", peak>>20, keys)
			if peak > limit+beside || keys < 500 {
				t.Errorf("want at most %d MiB, and the half of the keys that buffers never displace", (limit+beside)>>20)
			}
		})
	}
}

// KEYS measures a large reply first, and is executed again once there is room for it.
func TestLargeReplyOfKeysIsWhole(t *testing.T) {
	for _, mode := range []string{"--single", "--io=std"} {
		_, addr := plainNode(t, mode)
		var pipeline []byte
		for i := range 3000 {
			pipeline = resp.AppendCommandStrings(pipeline, "SET", fmt.Sprintf("%01000d", i), "v")
		}
		keys := resp.AppendCommandStrings(nil, "KEYS", "*")
		contains(t, lastReply(t, addr, slices.Concat(pipeline, keys, keys), 3002), "*3000\r\n$1000\r\n")
		contains(t, lastReply(t, addr, slices.Concat([]byte("MULTI\r\n"), keys, []byte("EXEC\r\n")), 3), "*1\r\n*3000\r\n")
	}
}
