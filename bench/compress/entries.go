package main

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/ringcache/ringcache/bench/internal/report"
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
		s[0].fail(err)

		c.entries = float64(s[0].count())
		c.perGiB = c.entries / float64(resident) * (1 << 30)
	}, p)
	if err != nil {
		err = fmt.Errorf("%s: %w", set.Name, err)
	}
	return c, err
}

// entries fills each product with each set.
func (b *bench) entries() (t *report.Table, failures error) {
	t = &report.Table{Title: fmt.Sprintf("Full servers of %d MiB. The four products' columns are thousands of entries per resident GiB.", b.mib),
		Head: []string{"records", "bytes"}}
	names := []string{"with a rule", "without", "Valkey", "memcached"}
	products := []product{
		ruled(b.ringcache),
		plain(b.ringcache),
		{b.valkey, "--port {port} --bind 127.0.0.1 --save '' --maxmemory {mb}mb --maxmemory-policy allkeys-lfu"},
		{b.memcached, "-l 127.0.0.1 -p {port} -U 0 -m {mb} -u root"}, // it ignores -u unless it runs as root
	}

	logSums := map[string]float64{}
	for _, set := range b.sets {
		t.Set(set.Name, "bytes", "%d", meanSize(set))
		ratio := func(column string, value float64) {
			t.Set(set.Name, column, "%.2f", value)
			logSums[column] += math.Log(value)
		}

		var held []capacity
		for i, p := range products {
			c, err := b.capacity(p, set)
			failures = errors.Join(failures, err)
			held = append(held, c)
			t.Set(set.Name, names[i], "%.0f", c.perGiB/1000)
		}

		ratio("times Valkey's", held[0].perGiB/held[2].perGiB)
		ratio("times memcached's", held[0].perGiB/held[3].perGiB)
		ratio("entries, times without", held[0].entries/held[1].entries)
	}

	for column, sum := range logSums {
		t.Set("geometric mean", column, "%.2f", math.Exp(sum/float64(len(b.sets))))
	}
	return t, failures
}

// steadyWrites counts the entries of a node that gets new keys at a fixed rate, and no pause.
func (b *bench) steadyWrites() (*report.Table, error) {
	const (
		rate = 20_000
		step = 100
	)
	t := &report.Table{Title: fmt.Sprintf("Entries in %d MiB under %d SETs of new keys a second", b.mib, rate), Head: []string{"records"}}

	return t, b.with(func(s ...*server) {
		without := s[0]
		with := s[1]
		b.fill(without, b.rows)
		b.train(with, b.rows)
		with.add(b.rows.Measured, b.fitting(b.rows))

		began := time.Now()
		cpu := with.cpuTime()
		for sent := 0; sent < 4*b.fitting(b.rows) && with.err == nil; sent += step {
			time.Sleep(time.Duration(sent)*time.Second/rate - time.Since(began))
			with.add(b.rows.Measured, step)
		}

		t.Set(b.rows.Name, "written", "%d", with.written)
		t.Set(b.rows.Name, "held with a rule", "%d", with.count())
		t.Set(b.rows.Name, "without", "%d", without.count())
		t.Set(b.rows.Name, "times", "%.2f", float64(with.count())/float64(without.count()))
		t.Set(b.rows.Name, "cores used", "%.2f", (with.cpuTime()-cpu).Seconds()/time.Since(began).Seconds())
	}, plain(b.ringcache), ruled(b.ringcache))
}
