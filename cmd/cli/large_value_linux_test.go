package cli

import (
	"bytes"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// fullNode starts a single node of 76 MiB that has a value of so many bytes, and little room beside it.
func fullNode(t *testing.T, size int, flags ...string) (p *process, addr string) {
	addr = devAddr(freePorts(t, 1))
	p = start(t, command(t, nil, append([]string{"serve", "--single", "--addr", addr, "--max-memory", "76mb"}, flags...)...))

	set := resp.AppendCommandStrings(nil, "SET", "large", strings.Repeat("v", size))
	contains(t, lastReply(t, addr, set, 1), "+OK")

	// The key is read all the while, so that it outlives the evictions.
	var fill []byte
	for i := range 1600 {
		fill = resp.AppendCommandStrings(fill, "SETRANGE", fmt.Sprint("k", i), "49999", "x")
		fill = resp.AppendCommandStrings(fill, "GETRANGE", "large", "0", "0")
	}
	contains(t, lastReply(t, addr, fill, 3200), "$1")

	return p, addr
}

func TestReadersOfALargeValueBrokeTheMemoryBound(t *testing.T) {
	const bound = (76 + 48) << 20

	for _, tc := range []struct{ read, flags string }{
		{"GET large", "--policy lru"},
		{"GET large", "--policy noeviction"},
		{"GET large", "--policy lru --io std"},
		{"MGET large", "--policy lru"},
		{"GETEX large PERSIST", "--policy lru"},
	} {
		t.Run(tc.read+" "+tc.flags, func(t *testing.T) {
			p, addr := fullNode(t, 5<<20, strings.Fields(tc.flags)...)
			read := resp.AppendCommandStrings(nil, strings.Fields(tc.read)...)

			var readers sync.WaitGroup
			for range 40 {
				readers.Go(func() { contains(t, lastReply(t, addr, bytes.Repeat(read, 2), 2), "$5242880\r\nvvv") })
			}
			readers.Wait()

			if peak := peakOf(t, p.cmd.Process.Pid); peak > bound {
				t.Errorf("the peak is %d MiB, want at most %d", peak>>20, bound>>20)
			}
		})
	}
}

// readStep is a read of the key "large", and what EXPIRETIME says afterwards.
type readStep struct{ read, expiry string }

func readInSteps(t *testing.T, addr string, size int, steps ...readStep) {
	for _, step := range steps {
		contains(t, lastReply(t, addr, []byte(step.read+"\r\n"), 1), fmt.Sprintf("$%d\r\nvvv", size))
		contains(t, call(t, addr, "EXPIRETIME large"), step.expiry)
	}
}

// Such a node can make no room, and refuses a reply of many values that has this size.
func TestFullNodeThatMayNotEvictServesItsLargestValue(t *testing.T) {
	_, addr := fullNode(t, 16<<20, "--policy", "noeviction")

	// A change of the TTL takes a little memory, which the reply must leave it. That read comes first,
	// since writes fail for a moment after any such reply.
	contains(t, call(t, addr, "DEL k0 k1 k2 k3 k4 k5 k6 k7 k8 k9"), ":10")

	readInSteps(t, addr, 16<<20,
		readStep{"GETEX large EXAT 4000000000", ":4000000000"},
		readStep{"GET large", ":4000000000"},
		readStep{"MGET large", ":4000000000"},
		readStep{"GETDEL large", ":-2"})
}

func TestReadThatWaitsForRoomHasItsEffect(t *testing.T) {
	_, addr := plainNode(t, "--single")
	contains(t, lastReply(t, addr, resp.AppendCommandStrings(nil, "SET", "large", strings.Repeat("v", 2<<20)), 1), "+OK")

	readInSteps(t, addr, 2<<20,
		readStep{"GETEX large EXAT 4000000000", ":4000000000"},
		readStep{"GETEX large PERSIST", ":-1"},
		readStep{"SET large short GET EXAT 4100000000", ":4100000000"})
	contains(t, call(t, addr, "STRLEN large"), ":5")
}
