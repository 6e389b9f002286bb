package clustertest

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// detour is a cluster of full nodes that c has left. That has moved slots between a and b too.
type detour struct {
	*heated
	keys []string // that those slots had
}

func newDetour(t *testing.T, s *Sim, dir string) *detour {
	h := newHeated(t, s, 0, func(o *node.Options) {
		o.WarmDir, o.Placement = dir, ring.NameContiguous
		withoutReplicas(o) // those would take the place of what is left over
	})
	const written = 7000
	h.write("key", written)
	owners := map[string]string{}
	for i := range written {
		if key := fmt.Sprint("key", i); h.has(key) {
			n, _ := h.owner(key)
			owners[key] = n.Name
		}
	}
	h.drain("c")
	h.quiet(t)
	d := &detour{heated: h}
	for key, before := range owners {
		if n, _ := h.owner(key); before != "c" && n.Name != before {
			d.keys = append(d.keys, key)
		}
	}
	if len(d.keys) < 100 {
		t.Fatalf("only %d keys have moved between a and b", len(d.keys))
	}
	return d
}

// has does not count as a read.
func (h *heated) has(key string) bool {
	n, slot := h.owner(key)
	tx := n.Node.Engine().LockAny(slot)
	defer tx.Unlock()
	_, found := tx.Peek([]byte(key))
	return found
}

func (d *detour) count(keys []string) (found int) {
	for _, key := range keys {
		if d.has(key) {
			found++
		}
	}
	return found
}

// unserved counts the entries that a and b keep in slots of others.
func (d *detour) unserved() (keys int64) {
	for _, name := range []string{"a", "b"} {
		stats := d.Get(name).Node.Engine().Stats()
		keys += stats.Keys - stats.ServedKeys
	}
	return keys
}

func TestRestartMadeTheOtherFullNodesEvict(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		d := newDetour(t, s, dir)
		deleted, others := d.keys[:50], d.keys[50:]
		for _, key := range deleted {
			n, slot := d.owner(key)
			tx := n.Node.Engine().LockAny(slot)
			tx.Delete([]byte(key))
			tx.Unlock()
		}
		d.join("c", "a")
		if back, kept := d.count(deleted), d.count(others); back > 0 || kept != len(others) {
			t.Errorf("%d deleted keys are back, and %d of %d others are kept", back, kept, len(others))
		}
		if left := d.unserved(); left > 0 {
			t.Errorf("%d entries are left over", left)
		}
	})
}

func TestLeftOverEntriesGoUnlessEveryChangeIsKnown(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		d := newDetour(t, s, dir)
		for _, key := range d.keys {
			n, slot := d.owner(key)
			eng := n.Node.Engine()
			eng.ListChanges(false)
			tx := eng.LockAny(slot)
			tx.Delete([]byte(key))
			tx.Unlock()
		}
		d.join("c", "a")
		if back := d.count(d.keys); back > 0 {
			t.Errorf("%d deleted keys are back", back)
		}
	})
}

func TestLeftOverEntriesGoIfTheirSlotStaysAway(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		d := newDetour(t, s, dir)
		before := d.unserved()
		pass(handoff.KeepFor + time.Second)
		if left := d.unserved(); left > 0 || before != int64(len(d.keys)) {
			t.Errorf("%d entries are left over of %d, and %d have moved", left, before, len(d.keys))
		}
	})
}
