package notify

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

type client struct {
	id   uint64
	told []string
}

func (c *client) ID() uint64                           { return c.id }
func (c *client) InvalidateKeys(keys []string, _ bool) { c.told = append(c.told, fmt.Sprint(keys)) }
func (c *client) InvalidateAll()                       { c.told = append(c.told, "all") }

// fixture is a notifier over an engine that serves slot 0.
type fixture struct {
	*Notifier
	now       int64
	published []string
}

func open(t *testing.T) *fixture {
	f := &fixture{now: 1}
	eng, err := engine.New(engine.Options{Seed: 1, Now: func() int64 { return f.now }, NoBackground: true, MaxBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { eng.Close() })
	eng.SetServing(0, true)
	f.Notifier = New(eng, 1000, func(channel, message []byte) {
		f.published = append(f.published, string(channel)+" "+string(message))
	})
	return f
}

// write sets keys in one hold, until the time is 10.
func (f *fixture) write(t *testing.T, slot uint16, keys ...string) {
	tx := f.eng.LockAny(slot)
	defer tx.Unlock()
	for _, key := range keys {
		if err := tx.Set([]byte(key), nil, 10); err != nil {
			t.Fatal(err)
		}
	}
}

func TestClientsThatLeftCostThoseThatStayNothing(t *testing.T) {
	f := open(t)
	read := func(id uint64) *client {
		c := &client{id: id}
		f.Track(c, nil)
		defer f.eng.LockAny(0).Unlock()
		f.Read(id, 0, []byte("shared"))
		for i := range 399 {
			f.Read(id, 0, fmt.Append(nil, id, "-", i))
		}
		return c
	}
	stays := read(100)
	for id := uint64(1); id <= 20; id++ {
		read(id)
		f.Untrack(id)
		f.Closed(id)
		if id%5 == 0 {
			f.Purge()
		}
	}
	if clients, keys, items, _ := f.Figures(); clients != 1 || keys != 400 || items != 400 {
		t.Errorf("%d clients, %d keys, %d items", clients, keys, items)
	}
	f.write(t, 0, "shared")
	if !slices.Equal(stays.told, []string{"[shared]"}) {
		t.Errorf("told %v", stays.told)
	}
}

func TestBroadcastSendsOneMessageForAPrefixAndAHold(t *testing.T) {
	f, c := open(t), &client{id: 1}
	f.Track(c, []string{"a", "b"})
	f.write(t, 0, "a2", "b1", "c", "a1", "a2")
	if !slices.Equal(c.told, []string{"[a1 a2]", "[b1]"}) {
		t.Errorf("told %v", c.told)
	}
}

func TestExpiryAndEvictionArePublishedByTheOwnerOnly(t *testing.T) {
	f := open(t)
	f.SetEvents(keyevent | expired | evicted)
	f.write(t, 0, "served")
	f.write(t, 1, "copy")
	f.now = 20
	if n, _ := f.eng.Sweep(); n != 2 || !slices.Equal(f.published, []string{"__keyevent@0__:expired served"}) {
		t.Errorf("%d expired: %q", n, f.published)
	}
	for i := range 2000 {
		_ = f.eng.Set(0, fmt.Append(nil, i), make([]byte, 1000), 0)
	}
	if n := int(f.eng.Stats().Evicted); n == 0 || len(f.published) != 1+n {
		t.Errorf("%d evicted, %d messages", n, len(f.published)-1)
	}
	f.SetEvents(all)
	key := []byte("k")
	if n := testing.AllocsPerRun(100, func() { _ = f.eng.Set(0, key, key, 0) }); n != 0 {
		t.Errorf("%v allocations without a channel", n)
	}
}

func FuzzParseEvents(f *testing.F) {
	for _, seed := range []string{"", "KEA", "Ex", "AnmK", "g$lshzxetd", "k", "\xff"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, flags string) {
		e, _ := ParseEvents(flags)
		if again, err := ParseEvents(e.String()); err != nil || again != e {
			t.Errorf("%q is printed as %q, which reads as %q (%v)", flags, e, again, err)
		}
	})
}

func TestTableOutgrowsItsShareOfMemory(t *testing.T) {
	const reads = 500
	f := open(t)
	c := &client{id: 1}
	f.Track(c, nil)
	f.SetMaxBytes(20_000)

	tx := f.eng.LockAny(0)
	for i := range reads {
		f.Read(c.id, 0, fmt.Append(nil, i))
	}
	tx.Unlock()

	for _, most := range []int64{20_000, 5000, 0} {
		f.SetMaxBytes(most)
		_, keys, _, _ := f.Figures()
		if f.Bytes() > most || f.Bytes() < most*9/10 || int(keys)+len(c.told) != reads {
			t.Errorf("limit %d: %d keys take %d bytes, %d were invalidated", most, keys, f.Bytes(), len(c.told))
		}
	}
}
