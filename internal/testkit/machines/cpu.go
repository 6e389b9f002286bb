package machines

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/testkit/procstat"
)

const (
	// throttleEvery is about the tick at which the kernel enforces a container's limit.
	throttleEvery = 4 * time.Millisecond
	// throttlePeriod is for how long a machine can save up unused CPU, as under a container's limit.
	throttlePeriod = 100 * time.Millisecond
)

// Usage returns the CPU of all servers that ever ran, and the memory of those that run.
func (m *Cluster) Usage() procstat.Usage {
	m.set.mu.Lock()
	defer m.set.mu.Unlock()

	total := procstat.Usage{CPU: m.set.spent}
	for _, n := range m.set.list {
		total.Add(n.usage())
	}

	return total
}

// AllCPU returns the CPU of all servers, proxies and Sentinels that ever ran.
func (m *Cluster) AllCPU() (time.Duration, error) {
	others, err := m.OtherCPU()

	return m.Usage().CPU + others, err
}

// OtherCPU returns the CPU of all processes that are no servers: proxies and Sentinels.
func (m *Cluster) OtherCPU() (total time.Duration, err error) {
	for _, p := range m.proxies {
		total += p.spent
	}

	servers := m.PIDs()
	for _, p := range m.set.procs.List() {
		if slices.Contains(servers, p.PID()) {
			continue
		}

		usage, err := procstat.Read(p.PID())
		if err != nil {
			return 0, err
		}
		total += usage.CPU
	}

	return total, nil
}

// usage also works after the process has ended.
func (n *node) usage() procstat.Usage {
	if state := n.proc.Ended(); state != nil {
		return procstat.Usage{CPU: state.UserTime() + state.SystemTime()}
	}

	// A process is gone from the kernel a while before Ended says so. Counting 0 meanwhile would set the sum back.
	usage, err := procstat.Read(n.proc.PID())
	if err != nil {
		return procstat.Usage{CPU: time.Duration(n.lastCPU.Load())}
	}
	n.lastCPU.Store(int64(usage.CPU))

	return usage
}

// freeze stops the processes of a machine with SIGSTOP until thaw is called, once. It is safe for
// concurrent use, and a process continues when all that froze it have thawed it.
func (m *Cluster) freeze(machine int) (thaw func()) {
	nodes := m.running(machine)
	for _, n := range nodes {
		n.brake.hold(n.proc)
	}

	return func() {
		for _, n := range nodes {
			n.brake.release()
		}
	}
}

// brake counts the reasons for which a process stands still.
type brake struct {
	mu      sync.Mutex
	reasons int
	resume  func()
}

func (b *brake) hold(p *proc.Process) {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.reasons++
	b.resume, _ = p.Freeze() // it may have just ended
}

func (b *brake) release() {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.reasons--
	if b.reasons == 0 && b.resume != nil {
		b.resume()
	}
}

// Throttle gives each machine, later ones too, so many cores until stop is called. It freezes one
// that has used more, which unlike a control group needs no privileges.
func (m *Cluster) Throttle(ctx context.Context, cores float64) (stop func()) {
	charged := map[*node]time.Duration{}
	for _, n := range m.set.nodes() {
		charged[n] = n.usage().CPU
	}
	credit := map[int]float64{} // by machine, in seconds of CPU
	thaws := map[int]func(){}
	last := time.Now()

	stopWatch := proc.Watch(ctx, throttleEvery, func() {
		earned := cores * time.Since(last).Seconds()
		last = time.Now()
		for _, n := range m.set.nodes() {
			used := max(charged[n], n.usage().CPU)
			credit[n.machine] -= (used - charged[n]).Seconds()
			charged[n] = used
		}

		for machine := range credit {
			credit[machine] = min(credit[machine]+earned, cores*throttlePeriod.Seconds())
			switch thaw, frozen := thaws[machine]; {
			case credit[machine] < 0 && !frozen:
				thaws[machine] = m.freeze(machine)
			case credit[machine] >= 0 && frozen:
				thaw()
				delete(thaws, machine)
			}
		}
	})

	return func() {
		stopWatch()
		for _, thaw := range thaws {
			thaw()
		}
	}
}
