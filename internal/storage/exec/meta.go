package exec

import (
	"github.com/ringcache/ringcache/internal/protocol/memcache"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// meta: RING META key verb data [flag ...]. To memcached a collection is absent.
func meta(c *Call) {
	key := c.Args[2]
	m := memcache.Meta{Key: key, Verb: c.Args[3], Data: c.Args[4], Flags: c.Args[5:], Now: c.Tx.Now(), Clock: c.Eng}
	if !m.Counts() && (string(m.Verb) == "mg" || string(m.Verb) == "me") {
		c.Tx.EndUse() // memcached has these to look at a key without using it
	}

	reads, last := c.Tx.Usage(key)
	lookUp := c.Tx.Peek
	if m.Counts() {
		lookUp = c.Tx.Get
	}
	if it, found := lookUp(key); found && it.Type == engine.TypeString {
		m.Found, m.Value, m.Deadline, m.Reads, m.Idle = true, it.Value, it.Deadline, reads, max(m.Now-last, 0)/1000
	}
	start := len(c.W.Buf)
	mark := c.W.StartBulk()
	c.W.Buf = m.Execute(c.W.Buf)
	c.W.EndBulk(mark)
	if m.Outdates {
		c.Tx.Outdate(key)
	}
	switch {
	case m.Effect == memcache.Keep:
	case m.Effect == memcache.Remove || m.Deadline != 0 && m.Deadline <= m.Now:
		c.remove(key)
	case m.Effect == memcache.Touch:
		c.setDeadline(start, key, m.Deadline)
	case c.putWith(&setOptions{nx: m.Adds()}, start, key, m.Value, m.Deadline):
		c.announceSet(key, m.Deadline)
	case string(m.Verb) == "md": // there is no room for the mark, and the value must not pass for fresh
		c.remove(key)
	}
}
