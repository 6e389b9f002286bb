package simulator

import (
	"cmp"
	"context"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// How a machine's node looks for its cluster.
const (
	seedsAll   = "all"   // by all machines of the site, and they look for it
	seedsNone  = "none"  // not at all, as a first node; the others look for it
	seedsLate  = "late"  // by a discovery that names only other late ones, until the act discover
	seedsTrial = "trial" // it is being tried out, alone or with other such machines
)

// machine is a place where one node after the other runs. world.mu guards it.
type machine struct {
	name string
	site *site

	// The configuration of its next process.
	host   string
	dir    bool
	memory int64
	weight float64
	seeds  string
	zone   string
	clock  time.Duration // by how much its wall clock is ahead
	steps  atomic.Int64  // the sum of stepClock, in nanoseconds

	moves   int      // to another address
	used    bool     // a process has run here
	process *process // nil while none runs
	last    *process // the one that has ended last
	file    *process // the one whose entries are in the directory; nil: none are
	backup  *process // the same for the copy of the directory
	copied  *process // backup, if its next start is from there
}

func (m *machine) addr() string { return net.JoinHostPort(m.host, "7001") }

func (w *world) dirOf(m *machine) string { return filepath.Join(w.root, m.name) }

// idOf makes IDs that are the same in every run, and so is placement.
func idOf(name string) (id topology.NodeID) {
	copy(id[:], name)
	return id
}

func (w *world) setUp(a Act) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.replicas = w.number(a.Options["replicas"], w.replicas)
	w.warmRate = w.number(a.Options["warm-rate"], 0)

	mode := a.Options["after-crash"]
	if mode != "" && mode != "fade" && mode != "keep" {
		w.tb.Fatalf("%s: after-crash is %q; allowed: fade, keep", a, mode)
	}
	w.keep = mode != "fade"
	w.classes = a.Options["classes"] == "yes"
	w.choosePlacement(a)

	w.takeover = a.Options["takeover"]
	if w.takeover != "" && w.takeover != "slow" && w.takeover != "mixed" {
		w.tb.Fatalf("%s: takeover is %q; allowed: slow, mixed", a, w.takeover)
	}

	w.compress = a.Options["compress"]
	if w.compress != "" && w.compress != "full" && w.compress != "always" {
		w.tb.Fatalf("%s: compress is %q; allowed: full, always", a, w.compress)
	}
	return true
}

// configure changes what the next processes of machines start with.
func (w *world) configure(a Act) bool {
	machines := w.named(a.Words)
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, m := range machines {
		if text := a.Options["dir"]; text != "" && !m.used {
			m.dir = text == "yes"
		}
		if text := a.Options["memory"]; text != "" {
			m.memory = w.size(text)
		}
		m.weight = float64(w.number(a.Options["weight"], int(m.weight)))
		m.zone = cmp.Or(a.Options["zone"], m.zone)
		m.clock = w.duration(a.Options["clock"], m.clock)
		if a.Options["step"] == "yes" && m.process != nil {
			m.stepClock()
		}
		if a.Options["address"] != "" && m.process == nil {
			m.moves++
			m.host = m.name + strconv.Itoa(m.moves)
		}
		// A machine that has been in its cluster is past its trial.
		if text := a.Options["seeds"]; text != "" && m.process == nil && (text != seedsTrial || !m.used) {
			m.seeds = text
		}
	}
	return true
}

// discover lets the late discovery name every machine.
func (w *world) discover(Act) (changed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, m := range w.machines {
		if m.seeds == seedsLate {
			m.seeds, changed = seedsAll, true
			m.site.disturbed = time.Now()
		}
	}
	return changed
}

// discovery names the machines that one machine looks for.
type discovery struct {
	w *world
	m *machine
}

// Seeds implements membership.Discovery.
func (d discovery) Seeds(context.Context) (addrs []string, _ error) {
	d.w.mu.Lock()
	defer d.w.mu.Unlock()
	return d.m.sought(), nil
}

// sought lists the addresses of the machines that have been used and look in the same way.
func (m *machine) sought() (addrs []string) {
	group := func(m *machine) string { return strings.Replace(m.seeds, seedsNone, seedsAll, 1) }
	for _, other := range m.site.machines {
		if other.used && group(other) == group(m) {
			addrs = append(addrs, other.addr())
		}
	}
	return addrs
}

// running lists the processes of a site's cluster, which machines on trial are no part of.
func (s *site) running() (out []*process) {
	for _, m := range s.machines {
		if m.process != nil && !m.process.trial {
			out = append(out, m.process)
		}
	}
	return out
}

// serving is running without the processes that have not started yet, or are stopping.
func (s *site) serving() []*process {
	return slices.DeleteFunc(s.running(), func(p *process) bool { return !p.started || p.ending != "" })
}
