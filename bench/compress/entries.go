package main

import (
	"bytes"
	"compress/zlib"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/internal/lab/workload"
)

// capacity is what a full server holds.
type capacity struct {
	entries float64
	perGiB  float64 // of the whole process's resident memory
}

func (b *bench) capacity(p product, set workload.RecordSet) (c capacity, err error) {
	err = b.with(func(s ...*server) {
		b.fill(s[0], set)
		resident, err := servers.Resident(s[0].process.PID())
		s[0].Fail(err)

		c.entries = float64(s[0].count())
		c.perGiB = c.entries / float64(resident) * (1 << 30)
	}, p)
	if err != nil {
		err = fmt.Errorf("%s: %w", set.Name, err)
	}
	return c, err
}

// entries fills each product with each set.
func (b *bench) entries(t *result) error {
	t.Title = fmt.Sprintf("Entries per resident GiB under a rule, in full servers of %d MiB", b.mib)
	t.Corner = "records, mean size"

	valkey := product{b.valkey, "--port {port} --bind 127.0.0.1 --save '' --maxmemory {mb}mb --maxmemory-policy allkeys-lfu"}
	memcached := product{b.memcached, "-l 127.0.0.1 -p {port} -U 0 -m {mb} -u root"} // it ignores -u unless it runs as root

	for _, set := range b.sets {
		// Nothing is timed here, so the others fill while the node compresses.
		var fills errgroup.Group
		fills.SetLimit(2)
		start := func(p product, values workload.RecordSet) *capacity {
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
		t.Add(row, "thousands", 0, with.perGiB/1000)
		t.Add(row, "times Valkey's", 2, with.perGiB/inValkey.perGiB)
		t.Add(row, "times Valkey's with zlib in the client", 2, with.perGiB/withZlib.perGiB)
		t.Add(row, "times memcached's", 2, with.perGiB/inMemcached.perGiB)
		t.Add(row, "entries per node, times those without a rule", 2, with.entries/without.entries)
	}
	return nil
}

// deflated returns what a client with zlib stores. Like Rails, it keeps a value plain that would not shrink.
func deflated(set workload.RecordSet) workload.RecordSet {
	stored := workload.RecordSet{Name: set.Name}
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

// steadyWrites counts the entries of a node that gets new keys at a fixed rate, and no pause.
func (b *bench) steadyWrites(t *result) error {
	const (
		rate = 20_000
		step = 100
	)
	t.Title = fmt.Sprintf("Entries in %d MiB under %d SETs of new keys a second", b.mib, rate)
	t.Corner = "records"

	return b.with(func(s ...*server) {
		without := s[0]
		with := s[1]
		b.fill(without, b.rows)
		b.train(with, b.rows)
		with.add(b.rows.Measured, b.fitting(b.rows))

		began := time.Now()
		cpu := with.cpuTime()
		for sent := 0; sent < 4*b.fitting(b.rows) && with.Err == nil; sent += step {
			time.Sleep(time.Duration(sent)*time.Second/rate - time.Since(began))
			with.add(b.rows.Measured, step)
		}

		t.Add(b.rows.Name, "written", 0, float64(with.written))
		t.Add(b.rows.Name, "held with a rule", 0, float64(with.count()))
		t.Add(b.rows.Name, "without", 0, float64(without.count()))
		t.Add(b.rows.Name, "times", 2, float64(with.count())/float64(without.count()))
		t.Add(b.rows.Name, "cores used", 2, (with.cpuTime()-cpu).Seconds()/time.Since(began).Seconds())
	}, plain(b.ringcache), ruled(b.ringcache))
}
