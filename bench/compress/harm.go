package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/lab/workload"
	"github.com/ringcache/ringcache/internal/testkit/dataset"
)

// hardLoad is an application that a rule has trouble with. It reads at full speed, and stores what it misses.
type hardLoad struct {
	name   string
	shapes []dataset.RecordSet // each is what the application stores for a time
	writes int                 // of a batch's requests, so many store without a read
}

// harm runs the same requests without a rule and with one. The node trains on what it happens to
// hold, since retraining is what is tried, so these rows are no measure of the gain.
func (b *bench) harm(t *report.Table) (failures error) {
	t.Title = fmt.Sprintf("Hard loads at full speed on %d MiB. The p99 is that of single GETs beside the load", b.mib)
	t.Head = []string{"load"}
	noise := noiseLike(b.rows)

	for _, load := range []hardLoad{
		{name: "incompressible values", shapes: []dataset.RecordSet{noise}},
		{name: "values change shape", shapes: []dataset.RecordSet{b.rows, b.setNear(350), noise, b.setNear(550)}},
		{name: "three writes for each read", shapes: []dataset.RecordSet{b.rows}, writes: batch * 3 / 4},
	} {
		failures = errors.Join(failures,
			b.with(func(s ...*server) { b.endure(t, load.name+", without a rule", s[0], load) }, plain(b.ringcache)),
			b.with(func(s ...*server) { b.endure(t, load.name+", with", s[0], load) }, ruled(b.ringcache)))
	}
	return failures
}

func (b *bench) endure(t *report.Table, row string, s *server, load hardLoad) {
	keys := 10 * b.fitting(b.rows)
	zipf, err := workload.NewZipf(1, keys, 0.9)
	s.Fail(err)
	probe := dial(s.cache.Addr)
	s.Fail(probe.Err)
	if s.Err != nil {
		return
	}
	defer probe.Close()

	app := application{hardLoad: load, server: s, zipf: zipf, shapeOf: make([]uint8, keys)}
	batches := keys / batch
	for range batches / 3 {
		app.serveBatch(0)
	}

	var waits workload.Histogram
	stop := proc.Watch(context.Background(), time.Millisecond, func() {
		began := time.Now()
		probe.queue("GET", 0)
		probe.Reply()
		waits.Record(time.Since(began))
	})

	hits := 0
	cpu := s.cpuTime()
	for i := range batches {
		hits += app.serveBatch(i * len(load.shapes) / batches)
	}
	stop()
	s.Fail(probe.Err)

	t.Set(row, "hit ratio, %", "%.1f", 100*float64(hits)/float64(batches*(batch-load.writes)))
	t.Set(row, "CPU per request, µs", "%.1f", 1e6*(s.cpuTime()-cpu).Seconds()/float64(batches*batch))
	t.Set(row, "p99, ms", "%.2f", 1e3*waits.Quantile(0.99).Seconds())
}

// application is a hardLoad at work.
type application struct {
	hardLoad
	*server
	zipf    *workload.Zipf
	shapeOf []uint8 // in which each key was stored last
}

func (a *application) valueOf(number int) []byte {
	return dataset.PickRecord(a.shapes[a.shapeOf[number]].Measured, number)
}

func (a *application) serveBatch(shape int) (hits int) {
	var numbers [batch]int
	for i := range numbers {
		numbers[i] = int(a.zipf.Next())
	}

	reads := numbers[a.writes:]
	for _, number := range reads {
		a.queue("GET", number)
	}
	stores := numbers[:a.writes]
	for _, number := range reads {
		if !a.hit(a.valueOf(number)) {
			stores = append(stores, number)
		}
	}

	for _, number := range stores {
		a.shapeOf[number] = uint8(shape)
		a.queueSet(number, a.valueOf(number))
	}
	a.Skip(len(stores))
	return batch - len(stores)
}
