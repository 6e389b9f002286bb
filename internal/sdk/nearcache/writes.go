package nearcache

import (
	"bytes"
	"slices"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

const stripes = 512

// stripe stands for a set of slots, for writes that do not name all their keys.
type stripe struct {
	wrote      atomicInstant
	generation atomic.Uint64
}

func (k *Key) stripe() *stripe { return &k.c.stripes[k.slot%stripes] }

// Wrote follows every write of this process, failed ones too, before its caller learns the outcome.
func (c *Cache) Wrote(name string) { c.wrote(name, true) }

// Filled is Wrote for a lease or a fill. Those change what is stored, but not what the answer is.
func (c *Cache) Filled(name string) { c.wrote(name, false) }

func (c *Cache) wrote(name string, changes bool) {
	if c == nil {
		return
	}
	if l := c.local.Load(); l != nil && sampled() {
		l.detector.Add(ring.SlotString(name), name, sampleEvery, true, 0)
	}
	c.forget(name, changes)
}

func (c *Cache) forget(name string, changes bool) {
	if c.count.Load() == 0 {
		return
	}
	if k := c.key(name); k != nil {
		c.mu.Lock()
		k.wrote = c.now()
		c.kill(k)
		if changes {
			k.changed = k.wrote
			c.setAged(k, nil)
		}
		c.mu.Unlock()
	}
}

// WroteAll is Wrote for every key.
func (c *Cache) WroteAll() {
	if c != nil {
		c.wroteStripes(c.stripes[:])
	}
}

func (c *Cache) wroteStripes(some []stripe) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.now()
	for i := range some {
		some[i].wrote.store(now)
		some[i].generation.Add(1)
	}
}

// Ran is Wrote for whatever a command may have written.
func (c *Cache) Ran(args [][]byte) {
	if c == nil || c.count.Load() == 0 && c.local.Load() == nil {
		return
	}
	is := func(names ...string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return bytes.EqualFold(args[0], []byte(name)) })
	}
	cmd, script := command.Lookup(args[0]), is("eval", "evalsha", "fcall")
	switch {
	case is("flushall", "flushdb", "swapdb", "delprefix"), script && (len(args) < 4 || string(args[2]) == "0"):
		c.WroteAll()
	case script: // it may write keys of its slot that it has not declared
		c.wroteStripes(c.stripes[ring.Slot(args[3])%stripes:][:1])
		fallthrough
	case cmd == nil:
		for _, arg := range args[1:] {
			c.forget(string(arg), true)
		}
	case !cmd.Flags.Has(command.ReadOnly) && cmd.ArityOK(len(args)):
		for _, i := range cmd.AppendKeys(nil, args) {
			c.Wrote(string(args[i]))
		}
	}
}
