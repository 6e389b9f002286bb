package dispatch

import (
	"bytes"
	"testing"
	"testing/synctest"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/keyclass"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// repeatable returns a function that executes a command on a node with the key k.
func repeatable(t testing.TB, line string, mayWait bool) func() {
	n, s, w := alone(t, nil), &fakeSession{}, &resp.Writer{Proto: 2}
	run(t, n, 2, "SET", "k", "value")
	args := bytes.Fields([]byte(line))
	cmd := command.Lookup(args[0])
	return func() {
		w.Buf = w.Buf[:0]
		n.Exec(s, cmd, args, w, mayWait)
	}
}

var hotCommands = []string{"GET k", "GET absent", "SET k value", "MGET k k", "MGET {k}1 {k}2 {k}3", "INCR n", "WATCH k"}

// allocationsOf counts those of one call of what prepare returns. AllocsPerRun counts the whole process, so this waits
// until all other goroutines rest, and keeps their clock from moving.
func allocationsOf(t *testing.T, prepare func(*testing.T) func()) (allocations float64) {
	synctest.Test(t, func(t *testing.T) {
		call := prepare(t)
		synctest.Wait()
		allocations = testing.AllocsPerRun(1000, call)
	})

	return allocations
}

func TestRequestsAllocateNothing(t *testing.T) {
	for _, line := range hotCommands {
		for _, mayWait := range []bool{false, true} {
			if n := allocationsOf(t, func(t *testing.T) func() { return repeatable(t, line, mayWait) }); n != 0 {
				t.Errorf("%s, mayWait %v: %v allocations", line, mayWait, n)
			}
		}
	}
}

// While all nodes start, keys of a class are read under the lock. Only a refusal may allocate.
func TestHitsAllocateNothingWhileAllNodesStart(t *testing.T) {
	allocations := allocationsOf(t, func(t *testing.T) func() {
		n := alone(t, nil)
		declareClass(t, n, "sessions high k*")
		run(t, n, 2, "SET", "k", "value")
		n.guards.StartOfAll.Store(&handoff.Start{Since: n.eng.Now(), Until: n.eng.Now() + 1000, Awaiting: true})

		session := &fakeSession{}
		w := &resp.Writer{Proto: 2}
		args := bytes.Fields([]byte("GET k"))

		return func() {
			w.Buf = w.Buf[:0]
			n.Exec(session, command.ByID(command.Get), args, w, false)
			if w.Buf[0] != '$' {
				t.Errorf("GET has answered %q", w.Buf)
			}
		}
	})

	if allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}

// BenchmarkExec measures a request as an event loop executes it, without the server.
func BenchmarkExec(b *testing.B) {
	for _, line := range hotCommands {
		b.Run(line, func(b *testing.B) {
			execute := repeatable(b, line, false)
			b.ReportAllocs()
			for b.Loop() {
				execute()
			}
		})
	}
}

func declareClass(t *testing.T, n *Dispatcher, line string) {
	class, err := keyclass.Parse(line)
	if err != nil {
		t.Fatal(err)
	}
	n.eng.SetKeyClasses([]keyclass.Class{class})
}
