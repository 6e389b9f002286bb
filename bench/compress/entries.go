package main

import (
	"bytes"
	"compress/zlib"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/internal/testkit/dataset"
)

// capacity is what a full server holds.
type capacity struct {
	entries float64
	perGiB  float64 // of the whole process's resident memory
}

func (b *bench) capacity(p product, set dataset.RecordSet) (c capacity, err error) {
	err = b.with(func(s ...*server) {
		b.fill(s[0], set)
		usage, err := s[0].cache.Usage()
		s[0].Fail(err)

		c.entries = float64(s[0].count())
		c.perGiB = c.entries / float64(usage.Resident) * (1 << 30)
	}, p)
	if err != nil {
		err = fmt.Errorf("%s: %w", set.Name, err)
	}
	return c, err
}

// entries fills each product with each set.
func (b *bench) entries(t *report.Table) error {
	t.Title = fmt.Sprintf("Entries per resident GiB under a rule, in full servers of %d MiB", b.mib)
	t.Head = []string{"records, mean size"}

	valkey := product{servers.Product{Binary: b.valkey, Kind: servers.Redis}, []string{"--maxmemory-policy", "allkeys-lfu"}}
	memcached := product{Product: servers.Product{Binary: b.memcached, Kind: servers.Memcached}}

	for _, set := range b.sets {
		// Nothing is timed here, so the others fill while the node compresses.
		var fills errgroup.Group
		fills.SetLimit(2)
		start := func(p product, values dataset.RecordSet) *capacity {
			held := new(capacity)
			fills.Go(func() (err error) {
				*held, err = b.capacity(p, values)
				return err
			})
			return held
		}

		with := start(ruled(b.ringcache), set)
		without := start(plain(b.ringcache), set)
		inValkey := start(valkey, set)
		withZlib := start(valkey, deflated(set))
		inMemcached := start(memcached, set)
		if err := fills.Wait(); err != nil {
			return err
		}

		row := fmt.Sprintf("%s, %d B", set.Name, meanSize(set))
		t.Set(row, "thousands", "%.0f", with.perGiB/1000)
		t.Set(row, "times Valkey's", "%.2f", with.perGiB/inValkey.perGiB)
		t.Set(row, "times Valkey's with zlib in the client", "%.2f", with.perGiB/withZlib.perGiB)
		t.Set(row, "times memcached's", "%.2f", with.perGiB/inMemcached.perGiB)
		t.Set(row, "entries per node, times those without a rule", "%.2f", with.entries/without.entries)
	}
	return nil
}

// deflated returns what a client with zlib stores. Like Rails, it keeps a value plain that would not shrink.
func deflated(set dataset.RecordSet) dataset.RecordSet {
	stored := dataset.RecordSet{Name: set.Name}
	writer := zlib.NewWriter(nil)

	for _, value := range set.Measured {
		var packed bytes.Buffer
		writer.Reset(&packed)
		_, _ = writer.Write(value) // a buffer cannot fail
		_ = writer.Close()

		// Go ends a stream with an empty block that the C library of other languages does not write. Only sizes count here.
		packed.Truncate(packed.Len() - 4)

		if packed.Len() < len(value) {
			value = packed.Bytes()
		}
		stored.Measured = append(stored.Measured, value)
	}
	return stored
}
