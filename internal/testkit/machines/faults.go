package machines

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// Fault is a way in which a machine goes away.
type Fault string

// The faults. Those that touch a link need Layout.Networked.
const (
	Freeze    Fault = "freeze"     // SIGSTOP; its kernel still accepts connections
	Drop      Fault = "drop"       // all its packets vanish, and nobody gets an error
	Unplug    Fault = "unplug"     // its link is down
	Crash     Fault = "crash"      // SIGKILL, so its ports refuse connections
	PowerLoss Fault = "power-loss" // Drop and Crash at once: a dead machine
	Restart   Fault = "restart"    // SIGTERM
)

// Faults lists them.
var Faults = []Fault{Freeze, Drop, Unplug, Crash, PowerLoss, Restart}

// exitLimit is how long a process may take to follow a signal.
const exitLimit = 3 * time.Minute

// losesPackets reports whether the switch drops the machine's packets.
func (f Fault) losesPackets() bool { return f == Drop || f == PowerLoss }

// TakesMachine reports whether the fault hits the machine's other processes too, and not only its servers.
func (f Fault) TakesMachine() bool { return (f != Crash) && (f != Restart) }

// Prepare does the slow part of Strike, which harms nobody. A caller that aims a fault at an instant calls it before.
func (m *Cluster) Prepare(ctx context.Context, f Fault, machine int) error {
	network := m.set.network
	if network == nil && (f.losesPackets() || f == Unplug) {
		return fmt.Errorf("the fault %s needs machines on a network", f)
	}
	if !f.losesPackets() || m.pinned[machine] {
		return nil
	}

	m.pinned[machine] = true

	return network.PinNeighbours(ctx, machine, true)
}

// Strike begins a fault, and returns as soon as that has taken effect. The machine was well until the instant began.
// After Restart, AwaitExit must follow.
func (m *Cluster) Strike(ctx context.Context, f Fault, machine int) (began time.Time, err error) {
	if err := m.Prepare(ctx, f, machine); err != nil {
		return began, err
	}

	network := m.set.network
	defer m.proxies[machine].strike(f)

	began = time.Now()
	switch f {
	case Freeze:
		m.thaws[machine] = m.freeze(machine)
		err = together(m.running(machine), func(n *node) error { return n.awaitStandstill(ctx) })
	case Drop:
		err = network.SetForwarding(ctx, machine, false)
	case Unplug:
		err = network.SetLink(ctx, machine, false)
	case Crash:
		m.Kill(machine)
	case PowerLoss:
		err = network.SetForwarding(ctx, machine, false)
		m.Kill(machine)
	case Restart:
		for _, n := range m.running(machine) {
			n.proc.Signal(syscall.SIGTERM)
		}
	default:
		err = fmt.Errorf("%q is none of the faults %v", f, Faults)
	}

	return began, err
}

// Heal ends a fault. If that has ended the machine's processes, it starts them again.
func (m *Cluster) Heal(ctx context.Context, f Fault, machine int) error {
	network := m.set.network
	if f.losesPackets() {
		delete(m.pinned, machine)
		if err := errors.Join(network.SetForwarding(ctx, machine, true), network.PinNeighbours(ctx, machine, false)); err != nil {
			return err
		}
	}

	if err := m.proxies[machine].heal(ctx, f); err != nil {
		return err
	}

	switch f {
	case Freeze:
		m.thaws[machine]()
		return nil
	case Drop:
		return nil
	case Unplug:
		return network.SetLink(ctx, machine, true)
	default:
		return m.Start(ctx, machine)
	}
}

// awaitStandstill follows SIGSTOP. On a busy machine, a process's threads run on for a while after the signal.
func (n *node) awaitStandstill(ctx context.Context) error {
	return proc.PollEach(ctx, time.Millisecond, exitLimit, func(context.Context) error {
		if n.proc.Ended() != nil { // it was at the end of a drain
			return nil
		}

		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.proc.PID()))
		if err == nil && !bytes.Contains(status, []byte("State:\tT")) {
			return fmt.Errorf("%s runs after SIGSTOP", n.addr)
		}
		return err
	})
}

// AwaitExit waits for the servers of a machine that have got SIGTERM, and wants them to succeed.
func (m *Cluster) AwaitExit(ctx context.Context, machine int) error {
	ctx, cancel := context.WithTimeout(ctx, exitLimit)
	defer cancel()

	return together(m.running(machine), func(n *node) error {
		defer m.set.kill(n)

		if err := n.proc.Wait(ctx); err != nil {
			return err
		}
		if state := n.proc.Ended(); !state.Success() {
			return fmt.Errorf("%s has ended with %v after SIGTERM", n.addr, state)
		}

		return nil
	})
}

// Narrow limits the link of each machine to so many Mbit/s, in both directions.
func (m *Cluster) Narrow(ctx context.Context, megabits int) error {
	return together(m.members, func(machine int) error { return m.set.network.Narrow(ctx, machine, megabits) })
}

// Ended returns an error for each server or proxy that has ended by itself.
func (m *Cluster) Ended() error {
	var failures []error
	for _, p := range m.set.procs.List() {
		if state := p.Ended(); state != nil {
			failures = append(failures, fmt.Errorf("the process at %s has ended by itself (%v)", p.Addr, state))
		}
	}

	return errors.Join(failures...)
}

// DumpGoroutines ends the nodes of ring-cache with SIGQUIT, so that their logs show what they were waiting for.
func (m *Cluster) DumpGoroutines(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	// All get the signal first, or the later ones would show how they take over from the earlier.
	nodes := m.set.nodes()
	for _, n := range nodes {
		n.proc.Signal(syscall.SIGQUIT)
	}
	for _, n := range nodes {
		_ = n.proc.Wait(ctx) // its exit code is that of a crash
	}
}
