package machines

import (
	"context"
	"errors"
	"os"
	"slices"
)

// These are the parts of a join and a drain, for a caller that interrupts them and so cannot wait as an Operator does.

// AddSpare places a machine with one server, which is no member and does not run until Start. It returns the machine's number.
func (m *Cluster) AddSpare(ctx context.Context) (int, error) {
	machine, err := m.addMachine(ctx, 1)
	if err == nil {
		m.retire(machine)
	}

	return machine, err
}

// Runs reports whether a server of the machine has been started and has not ended.
func (m *Cluster) Runs(machine int) bool {
	return slices.ContainsFunc(m.running(machine), func(n *node) bool { return n.proc.Ended() == nil })
}

// Wipe empties the directories of a machine that is down, so that it starts as a new one.
func (m *Cluster) Wipe(machine int) error {
	return together(m.placed[machine], func(n node) error { return errors.Join(os.RemoveAll(n.dir), os.Mkdir(n.dir, 0o700)) })
}
