package reconcile

import (
	"maps"
	"slices"
	"time"
)

// A warm file is safe to serve only if everything that clients did since it was written is
// known. While the cluster runs on, its members know who held each slot. But when all nodes
// were down, the one that comes back first cannot tell whether others went on after it.
//
// So each file names the processes that were running at its stop, and those that it had seen
// end. Its entries are verified once each of the former is accounted for: it still runs, or
// somebody who is accounted for saw it end, or its own file is back (Skeen, "Determining the
// last process to fail", 1985). The rule compares no times, because the length of an outage is
// known only from the wall clock, and that may be wrong.

const (
	// maxEnded, maxSeenEnded, maxClusterNodes and maxStops bound a Roster. Forgetting an ended process or
	// a relative only costs entries. A stop is never forgotten early: see Awaits.
	maxEnded        = 1024
	maxSeenEnded    = 128
	maxClusterNodes = 256
	maxStops        = 1024
	maxMembers      = 1024
	// stopsFor is how long an open stop is remembered, in ms: until its entries are gone anyway.
	stopsFor = 2 * int64(HoldFor/time.Millisecond)
)

// Stop is the end of a process that has left a warm file.
type Stop struct {
	Process   uint64
	Members   []uint64 // the processes that may have gone on after it
	SeenEnded []uint64 // those whose end it had accounted for
	// Together says that the members stopped with it, by one order. Then a majority of them will do for
	// their own entries, since any other majority that has run meanwhile shares a node with it.
	Together bool
	Back     int64 // when its file was opened; in Roster.Last, 0 once a member has witnessed the restart
	// Carrier is a later process that knew of this stop, and has stopped before it was verified. Its members
	// may have gone on with what the file knew, so the two are verified together. Or it has opened the
	// file, and had not passed all of its copies on when it was last heard. 0: there is none.
	Carrier uint64
}

// Roster is what a process knows of the others that have run in its cluster. It is immutable.
type Roster struct {
	Ended        []uint64 // processes that are accounted for, the latest last
	Open         []Stop   // stops that are not verified yet
	ClusterNodes []uint64 // nodes that have been in this cluster and were missed, and this node
	Last         Stop     // of this node's previous process; zero if it left no file
	Cluster      Cluster
	// Quorate are the open stops whose entries are served because a majority is back. They stay open, since a file that
	// is missing may have what was changed after an earlier stop. Each process finds them by itself.
	Quorate []uint64
}

// latest returns list with more at its end, each once, and at most so many.
func latest(list []uint64, most int, more ...uint64) []uint64 {
	out := slices.Clip(list)
	for _, id := range more {
		if !slices.Contains(out, id) {
			out = append(out, id)
		}
	}
	return out[max(0, len(out)-most):]
}

func intersect(a, b []uint64) bool {
	return slices.ContainsFunc(a, func(id uint64) bool { return slices.Contains(b, id) })
}

// WithEnded returns r with processes whose slots others have taken over.
func (r Roster) WithEnded(processes ...uint64) *Roster {
	r.Ended = latest(r.Ended, maxEnded, processes...)
	return &r
}

// WithClusterNodes returns r with further nodes of its cluster.
func (r Roster) WithClusterNodes(nodes ...uint64) *Roster {
	r.ClusterNodes = latest(r.ClusterNodes, maxClusterNodes, nodes...)
	return &r
}

// Hearing returns r with the ends and stops that another process knows of.
func (r Roster) Hearing(o *Roster) *Roster {
	r.Open = slices.Clip(r.Open)
	for _, s := range o.Open {
		if !r.Awaits(s.Process) {
			r.Open = append(r.Open, s)
		}
	}
	return r.WithEnded(o.Ended...)
}

// CarriedBy returns r as its process tells it while copies of its file are neither served nor exported.
// That concerns the earlier stops which have come with the file too.
func (r Roster) CarriedBy(process uint64) *Roster {
	r.Open = slices.Clone(r.Open)
	for i, s := range r.Open {
		if s.Process == r.Last.Process || s.Carrier == r.Last.Process {
			r.Open[i].Carrier = process
		}
	}
	return &r
}

// WithCarriersOf returns r with the latest word of a process, whose roster is o, on the stops that it or its
// predecessor has carried.
func (r Roster) WithCarriersOf(process uint64, o *Roster) *Roster {
	r.Open = slices.Clone(r.Open)
	for i, own := range r.Open {
		if own.Carrier == 0 || own.Carrier != process && own.Carrier != o.Last.Process {
			continue
		}
		if j := slices.IndexFunc(o.Open, func(s Stop) bool { return s.Process == own.Process }); j >= 0 {
			r.Open[i].Carrier = o.Open[j].Carrier
		}
	}
	return &r
}

// AwaitsCarrier tells whether a process is the carrier of an open stop.
func (r *Roster) AwaitsCarrier(process uint64) bool {
	return slices.ContainsFunc(r.Open, func(s Stop) bool { return s.Carrier == process })
}

// Awaits tells whether the stop of a process is still to be verified. A full roster may have
// left it out, and so says yes to all.
func (r *Roster) Awaits(process uint64) bool {
	return len(r.Open) >= maxStops || slices.ContainsFunc(r.Open, func(s Stop) bool { return s.Process == process })
}

// Withholds tells whether the entries that a process has saved must not be served yet.
func (r *Roster) Withholds(process uint64) bool {
	return r.Awaits(process) && !slices.Contains(r.Quorate, process)
}

// WithholdsAny tells whether the entries of some open stop must not be served yet.
func (r *Roster) WithholdsAny() bool {
	return slices.ContainsFunc(r.Open, func(s Stop) bool { return r.Withholds(s.Process) })
}

// Stopping returns the roster for the warm file of a process. What it has seen end counts
// afterwards only together with its own stop.
func (r Roster) Stopping(s Stop) *Roster {
	s.SeenEnded = latest(r.Ended, maxSeenEnded)
	s.Members = latest(s.Members, maxMembers)
	return &Roster{Open: r.Open, ClusterNodes: r.ClusterNodes, Last: s, Cluster: r.Cluster}
}

// Resuming returns the roster with which the next process begins, at a time on its clock.
func (r Roster) Resuming(now int64) *Roster {
	// A member that was taken for dead in a split stays among the ended when it is back. It has outlived this stop all the same.
	wentOn := func(process uint64) bool { return slices.Contains(r.Last.Members, process) }
	r.Last.SeenEnded = slices.DeleteFunc(slices.Clone(r.Last.SeenEnded), wentOn)

	r.Open = append(slices.Clone(r.Open[:min(len(r.Open), maxStops-1)]), r.Last)
	r.Last.Back = now
	r.Cluster.Complete = false // its seeds may have changed
	for i := range r.Open {
		s := &r.Open[i]
		s.Back = now
		if s.Process != r.Last.Process && !r.Awaits(s.Carrier) {
			s.Carrier = r.Last.Process
		}
	}
	return &r
}

// Unbroken returns r as it is when a member from before its restart has been met.
func (r Roster) Unbroken() *Roster {
	r.Last.Back = 0
	return &r
}

// Verify returns r without the stops that need no waiting any more. A stop is verified at once
// if witness names one of its members. The others are only looked at if complete is true: the
// caller has merged the copies of every process that r has heard of.
func (r *Roster) Verify(now int64, witness func(Stop) bool, complete bool) *Roster {
	r = r.withoutVerified(now, witness, complete)
	if !complete {
		return r
	}
	quorate := r.quorate()
	if slices.Equal(quorate, r.Quorate) {
		return r
	}
	next := *r
	next.Quorate = quorate
	return &next
}

// quorate returns the open stops of which a majority of those that stopped together is back.
func (r *Roster) quorate() (processes []uint64) {
	ended := accounted(r.Ended, nil)
	back := slices.DeleteFunc(slices.Clone(r.Open), func(s Stop) bool { return !s.Together || !s.carriedBy(ended) })
	for before := -1; len(back) != before; {
		before = len(back)
		known := maps.Clone(ended)
		for _, s := range back {
			known[s.Process] = true
		}
		back = slices.DeleteFunc(back, func(s Stop) bool { return 2*s.missing(known) > len(s.Members) })
	}
	for _, s := range back {
		processes = append(processes, s.Process)
	}
	return processes
}

func (r *Roster) withoutVerified(now int64, witness func(Stop) bool, complete bool) *Roster {
	verified := slices.DeleteFunc(slices.Clone(r.Open), func(s Stop) bool { return !complete && !witness(s) })
	// Whoever saw a process end was a witness, and has handed on what it knew along with Ended.
	witnessed := func(s Stop) bool { return witness(s) || slices.Contains(r.Ended, s.Process) }
	// Stops that account for each other are verified together, so begin with all and strike out.
	for before := -1; len(verified) != before; {
		before = len(verified)
		known := accounted(r.Ended, verified)
		verified = slices.DeleteFunc(verified, func(s Stop) bool { return !witnessed(s) && !s.coveredBy(known) })
	}
	over := func(s Stop) bool {
		return now-s.Back > stopsFor || slices.ContainsFunc(verified, func(v Stop) bool { return v.Process == s.Process })
	}
	if !slices.ContainsFunc(r.Open, over) {
		return r
	}
	next := *r
	next.Open = slices.DeleteFunc(slices.Clone(r.Open), over)
	for _, s := range verified {
		next.Ended = latest(latest(next.Ended, maxEnded, s.SeenEnded...), maxEnded, s.Process)
	}
	return &next
}

// Witnessed returns the processes whose stops own awaits, and in whose place copies of the
// report were served. Such a copy comes from a witness, even if members have restarted since
// in too quick a succession to account for the process. Its holder must await no other stop.
func (r *Report) Witnessed(own *Roster) (processes []uint64) {
	if r.Roster == nil {
		return nil
	}
	for _, s := range own.Open {
		other := func(o Stop) bool { return o.Process != s.Process }
		stoodIn := func(c Copy) bool { return c.Has(Live) && (c.History.Loss.Process == s.Process) }
		if !slices.ContainsFunc(r.Roster.Open, other) && r.Any(stoodIn) {
			processes = append(processes, s.Process)
		}
	}
	return processes
}

// Trusting returns r without any open stop.
func (r *Roster) Trusting(now int64) *Roster {
	return r.Verify(now, func(Stop) bool { return true }, true)
}

func accounted(ended []uint64, stops []Stop) map[uint64]bool {
	known := make(map[uint64]bool, len(ended))
	for _, p := range ended {
		known[p] = true
	}
	for _, s := range stops {
		known[s.Process] = true
		for _, p := range s.SeenEnded {
			known[p] = true
		}
	}
	return known
}

func (s *Stop) coveredBy(known map[uint64]bool) bool {
	return s.carriedBy(known) && s.missing(known) == 0
}

func (s *Stop) carriedBy(known map[uint64]bool) bool { return s.Carrier == 0 || known[s.Carrier] }

// missing counts the members that are not known.
func (s *Stop) missing(known map[uint64]bool) (n int) {
	for _, p := range s.Members {
		if !known[p] {
			n++
		}
	}
	return n
}
