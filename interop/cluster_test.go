package interop

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/testkit/binarytest"
)

const slots = 16384

// scaled returns the size of a test: long with RINGCACHE_LONG=1, otherwise usual.
func scaled[T any](usual, long T) T {
	if os.Getenv("RINGCACHE_LONG") != "" {
		return long
	}
	return usual
}

// binary is the server under test, built once from the checkout around this
// module.
var binary string

func TestMain(m *testing.M) {
	var err error
	if binary, err = binarytest.Build(); err != nil {
		log.Fatal(err)
	}

	m.Run()
}

// cluster is real processes on loopback. Its methods fail the test.
type cluster struct {
	t     *testing.T
	nodes *fleet.Fleet
	procs []*proc.Process // those that should be members
}

// newCluster returns one without nodes; an empty name is drawn.
func newCluster(t *testing.T, name string) *cluster {
	t.Helper()
	nodes, err := fleet.New(fleet.Options{Binary: binary, Name: name, Args: []string{"--max-memory", "64mb"}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nodes.Close)
	return &cluster{t: t, nodes: nodes}
}

// waitLimit bounds what a cluster has to bring about where no test is about its time:
// it is for what never happens, not for what a busy machine delays.
const waitLimit = time.Minute

// freeAddr finds an address whose port is free, as its gossip port is.
func freeAddr(t *testing.T) string {
	t.Helper()
	addr, err := proc.FreeAddr("127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	return addr
}

func startCluster(t *testing.T, n int, flags ...string) *cluster {
	t.Helper()
	f := newCluster(t, "")
	for range n {
		f.add(flags...)
	}
	f.settled()
	return f
}

func (f *cluster) add(flags ...string) *proc.Process {
	f.t.Helper()
	return f.addAt(freeAddr(f.t), flags...)
}

func (f *cluster) addAt(addr string, flags ...string) *proc.Process {
	f.t.Helper()
	return f.start(f.nodes.Spec(addr, f.addrs(), flags...))
}

// spawn starts a process and waits for nothing.
func (f *cluster) spawn(addr string, seeds []string) {
	f.t.Helper()
	spec := f.nodes.Spec(addr, seeds)
	spec.NoWait = true
	f.start(spec)
}

func (f *cluster) start(spec proc.Spec) *proc.Process {
	f.t.Helper()
	// Variables such as RINGCACHE_IO run all tests with another setting. RINGCACHE_LONG is none.
	spec.Env = slices.DeleteFunc(append(os.Environ(), spec.Env...), func(e string) bool { return strings.HasPrefix(e, "RINGCACHE_LONG=") })
	spec.Count = "peer is dead"
	p, err := f.nodes.Start(f.t.Context(), spec)
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() {
		if f.t.Failed() {
			f.t.Logf("log of %s:\n%s", p.Addr, p.Log())
		}
	})
	f.procs = append(f.procs, p)
	return p
}

func (f *cluster) addrs() []string {
	var out []string
	for _, p := range f.procs {
		out = append(out, p.Addr)
	}
	return out
}

// kill ends a process with SIGKILL and takes it off the list.
func (f *cluster) kill(p *proc.Process) {
	p.Kill()
	f.procs = slices.DeleteFunc(f.procs, func(q *proc.Process) bool { return q == p })
}

// leave takes a process off the list and lets it end in good order.
func (f *cluster) leave(p *proc.Process) {
	f.procs = slices.DeleteFunc(f.procs, func(q *proc.Process) bool { return q == p })
	if err := p.Term(f.t.Context(), 2*waitLimit); err != nil {
		f.t.Fatal(err)
	}
}

// lateness adds up by how much a goroutine is late that asks for 10 ms at a time: what
// others on the machine take from everybody. end ends it.
func lateness() (so func() time.Duration, end func()) {
	const each, usual = 10 * time.Millisecond, 10 * time.Millisecond
	var sum atomic.Int64
	done := make(chan struct{})
	go func() { // ends with end
		for asked := time.Now(); ; asked = time.Now() {
			select {
			case <-time.After(each):
			case <-done:
				return
			}
			if late := time.Since(asked) - each; late > usual {
				sum.Add(int64(late))
			}
		}
	}()
	return func() time.Duration { return time.Duration(sum.Load()) }, func() { close(done) }
}

// await polls until check gives nil; real processes leave no other way. The limit is for
// a machine that has time for them: what it was late counts twice on top, for the
// processes that wait for each other.
func (f *cluster) await(limit time.Duration, what string, check func() error) time.Duration {
	f.t.Helper()
	late, end := lateness()
	defer end()
	begin := time.Now()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		err := check()
		if err == nil {
			return time.Since(begin)
		}
		if time.Since(begin) > limit+2*late() {
			f.t.Fatalf("waited %v for %s on a machine that was %v late: %v", time.Since(begin), what, late(), err)
		}
		<-tick.C
	}
}

// settled waits until the cluster has settled, and returns how long that took. A write while a slot
// changes hands may be lost, which the tests that follow must not count.
func (f *cluster) settled() time.Duration {
	f.t.Helper()
	return f.await(waitLimit, fmt.Sprintf("%d nodes to settle", len(f.procs)), func() error {
		return f.nodes.Ask.Settled(f.t.Context(), fleet.Nodes{Addrs: f.addrs()})
	})
}

// slotOwners reads CLUSTER SLOTS and fails when a slot is covered twice.
func slotOwners(addr string) (map[int]string, error) {
	c := redis.NewClient(&redis.Options{Addr: addr, MaxRetries: -1, DialTimeout: 5 * time.Second})
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	//lint:ignore SA1019 most clients still learn the slots by CLUSTER SLOTS
	ranges, err := c.ClusterSlots(ctx).Result()
	if err != nil {
		return nil, err
	}
	owners := make(map[int]string, slots)
	for _, r := range ranges {
		if len(r.Nodes) == 0 {
			return nil, errors.New("a range without a node")
		}
		for s := r.Start; s <= r.End; s++ {
			if _, twice := owners[s]; twice {
				return nil, fmt.Errorf("slot %d is covered twice", s)
			}
			owners[s] = r.Nodes[0].Addr
		}
	}
	return owners, nil
}

// slotOf is CRC16 (XMODEM) of the key's hash tag, bit by bit: a second opinion.
func slotOf(key string) int {
	if i := strings.IndexByte(key, '{'); i >= 0 {
		if j := strings.IndexByte(key[i+1:], '}'); j > 0 {
			key = key[i+1 : i+1+j]
		}
	}
	var crc uint16
	for i := range len(key) {
		crc ^= uint16(key[i]) << 8
		for range 8 {
			if crc&0x8000 != 0 {
				crc = crc<<1 ^ 0x1021
			} else {
				crc <<= 1
			}
		}
	}
	return int(crc) % slots
}

// keyPerSlot returns one key for each slot.
func keyPerSlot() []string {
	keys := make([]string, slots)
	for i, found := 0, 0; found < slots; i++ {
		k := "k" + strconv.Itoa(i)
		if s := slotOf(k); keys[s] == "" {
			keys[s] = k
			found++
		}
	}
	return keys
}
