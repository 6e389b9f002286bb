package engine

import (
	"bytes"
	"testing"
)

func subscribed(t *testing.T, shards, size int) (*Engine, []*Feed) {
	e, _ := newHalves(t, Options{MaxBytes: 8 << 20, Shards: shards, Seed: 1})
	feeds, err := e.SubscribeAll(size, nil)
	if err != nil {
		t.Fatal(err)
	}

	return e, feeds
}

func TestBurstInOneShardOverflowedItsFeed(t *testing.T) {
	const size = 16
	const long = size * burstFactor
	e, feeds := subscribed(t, feedsPerBurst, size)
	AllowBursts(feeds)

	for slot, writes := range []int{long, size + 1, long + 3, long} { // all use the one long ring
		for i := range writes {
			if err := e.Set(uint16(slot), keyFor(i), nil, 0); err != nil {
				t.Fatal(err)
			}
		}

		events, lost := feeds[slot].Read(nil, size)
		events, _ = feeds[slot].Read(events, writes)
		if len(events) != min(writes, long) || int(lost) != writes-len(events) {
			t.Fatalf("of %d events %d were read and %d lost", writes, len(events), lost)
		}
		for i, event := range events {
			if !bytes.Equal(event.Key, keyFor(int(lost)+i)) {
				t.Fatalf("event %d of %d has the key %q", i, writes, event.Key)
			}
		}
	}
}

func TestLowerLimitOverflowedTheFeeds(t *testing.T) {
	const size = 512
	e, feeds := subscribed(t, 4, size)
	for i := range 15_000 {
		if err := e.Set(lower(i), keyFor(i), make([]byte, 500), 0); err != nil {
			t.Fatal(err)
		}
	}

	read := int64(0)
	collect := func() {
		for _, f := range feeds {
			events, _ := f.Read(nil, size)
			read += int64(len(events))
		}
	}
	collect()
	read = 0
	before := e.Stats().Keys

	e.WhileShrinking(collect)
	if err := e.SetOutside(4 << 20); err != nil {
		t.Fatal(err)
	}
	if evicted := before - e.Stats().Keys; read != evicted || evicted <= 4*size {
		t.Errorf("%d of %d evictions were read", read, evicted)
	}
}
