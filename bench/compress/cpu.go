package main

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/internal/testkit/dataset"
)

const (
	// Two servers take so many turns, so that the machine's changes of speed meet both.
	turns       = 100
	turnLength  = 16 // requests on each connection
	connections = 32
)

// cpu compares the processor time of a request without a rule and with one.
func (b *bench) cpu(t *report.Table) (failures error) {
	t.Title = fmt.Sprintf("The server's CPU time per request in µs, with %d MiB and %d connections", b.mib, connections)
	t.Head = []string{"requests"}
	pair := func(measure func(...*server)) {
		failures = errors.Join(failures, b.with(measure, plain(b.ringcache), ruled(b.ringcache)))
	}

	core, release, err := servers.ReserveCore()
	if err != nil {
		return err
	}
	b.core = core

	// Without another build, this row shows how much two equal servers differ.
	control := b.readsAndWrites(t, "control, both without a rule", b.rows, 0.25)
	failures = b.with(control, plain(cmp.Or(b.base, b.ringcache)), plain(b.ringcache))

	pair(b.readsAndWrites(t, b.rows.Name+", free memory", b.rows, 0.25))
	pair(b.readsAndWrites(t, "random bytes, full", noiseLike(b.rows), 2))
	pair(b.reads(t, b.rows))
	pair(b.reads(t, b.pages))
	return errors.Join(failures, release())
}

// noiseLike returns incompressible values. They are so many that a sample has none of them eight times.
func noiseLike(set dataset.RecordSet) dataset.RecordSet {
	noise := dataset.RecordSet{Name: "random bytes"}
	random := rand.NewChaCha8([32]byte{})
	for i := range 20_000 {
		value := make([]byte, len(dataset.PickRecord(set.Measured, i)))
		_, _ = random.Read(value)
		noise.Measured = append(noise.Measured, value)
	}
	return noise
}

// readsAndWrites measures as many GETs as SETs, on keys that would take so many times the memory.
func (b *bench) readsAndWrites(t *report.Table, name string, set dataset.RecordSet, memories float64) func(...*server) {
	return func(pair ...*server) {
		keys := int(memories*float64(b.fitting(set))) + 1
		for _, s := range pair {
			s.add(set.Measured, keys)
			s.settle()
		}

		b.compare(t, "GET and SET: "+name, pair, 1, func(_ *server, c *conn) {
			number := rand.IntN(keys)
			if rand.IntN(2) == 0 {
				c.queue("GET", number)
			} else {
				c.queueSet(number, dataset.PickRecord(set.Measured, number))
			}
		})
	}
}

// reads measures hits on full nodes.
func (b *bench) reads(t *report.Table, set dataset.RecordSet) func(...*server) {
	return func(pair ...*server) {
		present := map[*server][]int{}
		for _, s := range pair {
			b.fill(s, set)
			for len(present[s]) < 20_000 && s.Err == nil {
				first := rand.IntN(s.written)
				for i := range batch {
					s.queue("GET", first+i)
				}
				for i := range batch {
					if s.hit(dataset.PickRecord(set.Measured, first+i)) {
						present[s] = append(present[s], first+i)
					}
				}
			}
		}

		share := 100 * pair[1].info("ringcache_compress_entries") / max(1, pair[1].count())
		for _, depth := range []int{1, 16} {
			name := fmt.Sprintf("GET: %s, pipeline of %d", set.Name, depth)
			b.compare(t, name, pair, depth, func(s *server, c *conn) { c.queue("GET", present[s][rand.IntN(len(present[s]))]) })
			t.Set(name, "entries compressed, %", "%.0f", float64(share))
		}
	}
}

// compare adds a row for the requests that queue makes.
func (b *bench) compare(t *report.Table, name string, pair []*server, depth int, queue func(*server, *conn)) {
	var conns [2][]*conn
	for side, s := range pair {
		for range connections {
			c := dial(s.cache.Addr)
			s.Fail(c.Err)
			if s.Err != nil {
				return
			}
			defer c.Close()
			conns[side] = append(conns[side], c)
		}
	}

	rounds := turnLength / depth
	used := [2]float64{-pair[0].cpuTime().Seconds(), -pair[1].cpuTime().Seconds()}
	for round := range 2 * turns * rounds {
		side := round / rounds % 2
		for _, c := range conns[side] {
			for range depth {
				queue(pair[side], c)
			}
			c.Flush()
		}
		for _, c := range conns[side] {
			c.Skip(depth)
			pair[side].Fail(c.Err)
		}
	}

	for side, column := range []string{"without a rule", "with"} {
		used[side] += pair[side].cpuTime().Seconds()
		t.Set(name, column, "%.2f", 1e6*used[side]/float64(turns*rounds*connections*depth))
	}
	t.Set(name, "times", "%.2f", used[1]/used[0])
}
