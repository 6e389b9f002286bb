package clustertest

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/testkit/smallcodec"
)

// fullRows is a cluster whose nodes all evict rows that compress to a quarter.
type fullRows struct {
	*heated
	written int
}

var rowMarkup = bytes.Repeat([]byte(`"a field's name":"a usual value",`), 45)

func fullRow(i int) []byte {
	own := make([]byte, 430)
	rand.NewChaCha8([32]byte{byte(i), byte(i >> 8), byte(i >> 16)}).Read(own)
	return append(own, rowMarkup...)
}

func (c *fullRows) fill() {
	hasRoom := func(name string) bool {
		stats := c.Get(name).Node.Engine().Stats()
		return stats.Evicted*10 <= stats.Keys || stats.ServedKeys*100 >= stats.Sets*95
	}

	pass(4 * time.Second) // until holders accept the slots that have just moved
	for hasRoom("a") || hasRoom("b") || hasRoom("c") {
		for range 250 {
			key := fmt.Sprint("row", c.written)
			n, slot := c.owner(key)
			put(c.t, n, slot, key, string(fullRow(c.written)), 0)
			if c.written%5 == 0 {
				c.read(key)
			}
			for n.Node.Engine().Compress() { // in virtual time, the node's own loop would wait for the whole round
			}
			c.written++
		}
		pass(50 * time.Millisecond)
	}
	pass(4 * time.Second)
}

// count checks the rows that are left, and leaves their heat alone.
func (c *fullRows) count() (left int) {
	for i := range c.written {
		key := fmt.Sprint("row", i)
		n, slot := c.owner(key)
		tx := n.Node.Engine().LockAny(slot)
		it, found := tx.Peek([]byte(key))
		wrong := found && !bytes.Equal(it.Value, fullRow(i))
		tx.Unlock()

		if wrong {
			c.t.Fatalf("%s has a wrong value", key)
		}
		if found {
			left++
		}
	}
	return left
}

func (c *fullRows) restartAll() {
	for _, pair := range [][2]string{{"a", "b"}, {"b", "c"}, {"c", "a"}} {
		c.drain(pair[0])
		c.join(pair[0], pair[1])
	}
}

// fullChange is something that happens to a full cluster.
type fullChange struct {
	name     string
	replicas int
	warm     bool
	long     bool
	do       func(c *fullRows)
}

// share returns the rows before the change, and the percentage of them that is left after it.
func (change fullChange) share(t *testing.T, compress bool) (before int, percent float64) {
	dirs := map[string]string{"a": t.TempDir(), "b": t.TempDir(), "c": t.TempDir()}
	simulate(t, func(t *testing.T, s *Sim) {
		c := &fullRows{heated: newHeated(t, s, 0, func(o *node.Options) {
			o.MaxMemory = 4 << 20
			o.Engine.Shards = 1
			o.Replicas = cmp.Or(change.replicas, setting.NoReplicas)
			if o.Host == "small" {
				o.MaxMemory /= 2
			}
			if change.warm {
				o.WarmDir = dirs[o.Host]
			}
			if compress {
				smallcodec.Enable(&o.Engine, false)
			}
		})}

		c.fill()
		before = c.count()
		change.do(c)
		percent = 100 * float64(c.count()) / float64(before)
	})
	return before, percent
}

// Entries arrive four times as large as they will be stored, and a new node has no dictionary.
func TestFullCompressedClusterKeepsItsShareOfKeys(t *testing.T) {
	crash := func(c *fullRows) {
		die(c.Sim, "c")
		c.Settled(everySlot()...)
	}

	for i, change := range []fullChange{
		{name: "join", do: func(c *fullRows) { c.join("d", "a") }},
		{name: "join of a small node", long: true, do: func(c *fullRows) { c.join("small", "a") }},
		{name: "drain", do: func(c *fullRows) { c.drain("c") }},
		{name: "rolling restart", warm: true, do: (*fullRows).restartAll},
		{name: "rolling restart without files", long: true, do: (*fullRows).restartAll},
		{name: "rolling restart with replicas", long: true, replicas: 1, warm: true, do: (*fullRows).restartAll},
		{name: "crash with replicas", replicas: 1, do: crash},
		{name: "join with replicas", long: true, replicas: 1, do: func(c *fullRows) { c.join("d", "a") }},
	} {
		if (testing.Short() && i > 0) || (change.long && os.Getenv("RINGCACHE_LONG") != "1") {
			continue
		}

		t.Run(change.name, func(t *testing.T) {
			plain, want := change.share(t, false)
			compressed, got := change.share(t, true)
			t.Logf("| %s | %.1f %% of %d | %.1f %% of %d |", change.name, want, plain, got, compressed)

			// At this size, one segment of each node is 3 % of the keys.
			if compressed < 3*plain || got < want-3 {
				t.Error("compression holds too few rows, or loses more of them")
			}
		})
	}
}

// A process of its own evicts for its Go heap. Simulated nodes share one, so this watches what had filled it.
func TestDrainOfCompressedNodeEvictedForItsHeap(t *testing.T) {
	if testing.Short() {
		t.Skip("short")
	}
	const steps = 4
	dirs := map[string]string{"a": t.TempDir(), "b": t.TempDir(), "c": t.TempDir()}

	simulate(t, func(t *testing.T, s *Sim) {
		c := &fullRows{heated: newHeated(t, s, 0, func(o *node.Options) {
			o.MaxMemory = 4 << 20
			o.Engine.Shards = 1
			o.Engine.Curve = true
			o.JoinSteps = steps
			o.WarmRate = 1000
			o.WarmDir = dirs[o.Host]
			smallcodec.Enable(&o.Engine, false)
		})}
		c.fill()
		n := c.Get("c").Node
		sampled := n.Engine().Curve().SampledKeys

		drained := make(chan error, 1)
		go func() { drained <- n.Drain(t.Context()) }() // ends with the drain
		most := 0
		for len(drained) == 0 {
			most = max(most, n.Transfer().Figures().Exported)
			pass(10 * time.Millisecond)
		}

		if err := <-drained; err != nil || most == 0 || most > ring.Slots/3/steps {
			t.Errorf("%d slots were exported together, more than a step has: %v", most, err)
		}
		if left := n.Engine().Curve().SampledKeys; sampled == 0 || left > 0 {
			t.Errorf("the sample of the miss-ratio curve had %d keys, and has %d", sampled, left)
		}
	})
}
