package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/testkit/dataset"
)

const (
	batch = 64 // requests in a pipeline
	// trainedField counts the dictionaries that a node has put to use.
	trainedField = "ringcache_compress_trained"
)

// product is a server and its flags.
type product struct {
	servers.Product
	flags []string
}

func plain(binary string) product { return product{Product: servers.Product{Binary: binary}} }

func ruled(binary string) product {
	return product{servers.Product{Binary: binary}, []string{"--compress", "product:*"}}
}

// server is a process with a connection to it, which keeps the first error of any method.
type server struct {
	*conn
	cache     *servers.Cache
	ruled     bool
	memcached bool
	written   int // the keys below this number were stored
	trained   int // dictionaries, when the measurement began
	trainedOn string
}

// with runs a measurement on new processes.
func (b *bench) with(measure func(...*server), products ...product) (err error) {
	var started []*server
	for _, p := range products {
		s := &server{ruled: slices.Contains(p.flags, "--compress"), memcached: p.Kind == servers.Memcached}
		if s.cache, err = p.Start(servers.Options{MemoryMiB: b.mib, Core: b.core, Flags: p.flags}); err != nil {
			return err
		}
		defer s.cache.Close()

		s.conn = dial(s.cache.Addr)
		defer s.Close()
		s.settle()
		started = append(started, s)
	}

	measure(started...)

	for _, s := range started {
		if s.trained > 0 && s.info(trainedField) > s.trained {
			b.missed(s.trainedOn + ": a node trained again, on measured records, which flatters it")
		}
		err = errors.Join(err, s.Err)
	}
	return err
}

func (c *conn) info(field string) int {
	n, err := strconv.Atoi(fleet.Fields(c.Ask("INFO", "compress"))[field])
	c.Fail(err)
	return n
}

func (s *server) count() (entries int) {
	if !s.memcached {
		return int(s.Do("DBSIZE"))
	}

	s.Out = append(s.Out, "stats\r\n"...)
	for line := s.Reply(); line != nil && string(line) != "END"; line = s.Reply() {
		if number, ok := strings.CutPrefix(string(line), "STAT curr_items "); ok {
			entries, _ = strconv.Atoi(number)
		}
	}
	return entries
}

func (s *server) cpuTime() time.Duration {
	usage, err := s.cache.Usage()
	s.Fail(err)
	return usage.CPU
}

// add stores records under new keys.
func (s *server) add(records [][]byte, count int) {
	for ; count > 0 && s.Err == nil; count -= batch {
		for range min(count, batch) {
			value := dataset.PickRecord(records, s.written)
			if s.memcached {
				s.Out = fmt.Appendf(s.Out, "set %s 0 0 %d\r\n%s\r\n", keyOf(s.written), len(value), value)
			} else {
				s.queueSet(s.written, value)
			}
			s.written++
		}
		for range min(count, batch) {
			s.Reply() // Skip would overlook memcached's errors
		}
	}
}

// settle waits until no thread of the server wants a processor, however busy the machine is.
func (s *server) settle() {
	runnable := func(path string) bool {
		stat, _ := os.ReadFile(path)
		return bytes.Contains(stat, []byte(") R "))
	}

	began := time.Now()
	for idle := 0; idle < 3 && time.Since(began) < 5*time.Second; idle++ {
		time.Sleep(time.Millisecond)
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", s.cache.Process.PID()))
		if slices.ContainsFunc(threads, runnable) {
			idle = -1
		}
	}
}

// train gives a node with a rule its dictionary. It then deletes all but a few entries, because a
// dictionary goes with its last one.
func (b *bench) train(s *server, set dataset.RecordSet) {
	const firstKey = 1 << 30 // beyond those that are measured
	if !s.ruled {
		return
	}

	// For incompressible records, only the bound ends this.
	s.written = firstKey
	for step := 0; step < 320 && s.Err == nil && s.info("ringcache_compress_entries") < min(b.fitting(set)/2, 16*batch); step++ {
		s.add(set.Training, b.fitting(set)/16+1)
		s.settle()
	}

	for ; s.written > firstKey; s.written -= batch {
		for i := 1; i < batch; i++ {
			s.queue("DEL", s.written-i)
		}
		s.Skip(batch - 1)
	}
	s.written = 0
	s.trained = s.info(trainedField)
	s.trainedOn = set.Name
}

// fill stores records until half a memory's worth adds less than 1 % to the entries. It pauses for
// the compressor, which harm does not.
func (b *bench) fill(s *server, set dataset.RecordSet) {
	b.train(s, set)

	for before := -1; s.Err == nil && s.count() > before+before/100; {
		before = s.count()
		for range 16 {
			s.add(set.Measured, b.fitting(set)/32+1)
			if s.ruled {
				s.settle()
			}
		}

		if s.ruled && s.count() <= before+before/100 {
			time.Sleep(200 * time.Millisecond) // the compressor may be in its longest pause
			s.settle()
			s.add(set.Measured, b.fitting(set)/8+1)
			s.settle()
		}
	}
}
