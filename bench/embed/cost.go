package main

import (
	"cmp"
	"os"
	"time"

	"github.com/ringcache/ringcache/internal/testkit/procstat"
)

const (
	instances = 4
	idleTime  = 10 * time.Second
	// bulkKeys of 100 bytes are loaded twice over. Only the second half counts, which leaves out what is fixed.
	bulkKeys = 100_000
	// Each of the hitKeys is read so rarely that no library keeps it near.
	hitKeys = 40_000
)

// meter reads figures of all instances together, and keeps the first error.
type meter struct {
	*fleet
	err error
}

func (m *meter) must(n int, err error) float64 {
	m.err = cmp.Or(m.err, err)
	return float64(n)
}

// cpu is in microseconds.
func (m *meter) cpu() (sum float64) {
	for _, in := range m.instances() {
		usage, err := procstat.Read(in.process.Pid)
		sum += m.must(int(usage.CPU.Microseconds()), err)
	}
	return sum
}

// resident is in bytes, after a garbage collection.
func (m *meter) resident() (sum float64) {
	m.must(m.askAll(m.instances(), "/collect"))
	for _, in := range m.instances() {
		usage, err := procstat.Read(in.process.Pid)
		sum += m.must(int(usage.Resident), err)
	}
	return sum
}

func cost(f *fleet, set func(string, float64)) error {
	file, err := os.Stat(f.binary)
	if err = cmp.Or(err, f.begin(instances)); err != nil {
		return err
	}
	set("binary, MB", float64(file.Size())/1e6)

	m := &meter{fleet: f}
	before := m.cpu()
	<-time.After(idleTime)
	set("idle CPU, ms a second", (m.cpu()-before)/1e3/idleTime.Seconds()/instances)
	set("idle memory, MiB", m.resident()/(1<<20)/instances)

	reader := f.instances()[0]
	filler := f.instances()[1]
	m.must(f.ask(filler, "/read/bulk-100-a/%d", bulkKeys))
	before = m.resident()
	m.must(f.ask(filler, "/read/bulk-100-b/%d", bulkKeys))
	set("memory for an entry of 100 B", (m.resident()-before)/bulkKeys)

	m.must(f.ask(reader, "/sort/bulk-100-a/%d", hitKeys))
	perHit := func(path string) float64 {
		before := m.cpu()
		hits := m.must(f.ask(reader, "%s", path))
		return (m.cpu() - before) / hits
	}
	set("CPU for a local hit, ns", 1e3*perHit("/own/true/100"))
	set("CPU for a remote hit, µs", perHit("/own/false/1"))

	return m.err
}
