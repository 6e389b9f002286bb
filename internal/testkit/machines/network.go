package machines

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

const (
	// ownHost is the number of the caller's address on a Network. Machines have the numbers from 1.
	ownHost = 100
	// scriptLimit bounds one change of a Network.
	scriptLimit = time.Minute
)

// Isolated returns a Spec that runs a program in an empty network namespace, in which it may call NewNetwork.
// A caller without the right to make one, as in a container, becomes root in a user namespace.
func Isolated(ctx context.Context, program string, args ...string) (proc.Spec, error) {
	var failures []error
	for _, flags := range [][]string{{"--net"}, {"--user", "--map-root-user", "--net"}} {
		out, err := proc.Output(ctx, "unshare", slices.Concat(flags, []string{"ip", "link", "set", "lo", "up"})...)
		if err == nil {
			return proc.Spec{Binary: "unshare", Args: slices.Concat(flags, []string{program}, args), NoWait: true}, nil
		}
		failures = append(failures, fmt.Errorf("unshare %s: %w: %s", strings.Join(flags, " "), err, out))
	}

	return proc.Spec{}, fmt.Errorf("a network namespace cannot be made here; it needs Linux, unshare and ip: %w", errors.Join(failures...))
}

// Network is machines with network stacks of their own, on one switch with the calling process. Unlike a proxy
// between processes, it shows what the kernels do in a cut: connections stay open, and resume afterwards.
//
// The namespaces have no names, so they vanish with their processes. A Network belongs to one goroutine.
type Network struct {
	holders proc.Group // one idle process for each machine, which keeps its namespace while its server is down
	spaces  []string   // the paths of the namespaces
}

// NewNetwork connects so many machines, whose addresses are those of the production files. Close must follow.
func NewNetwork(ctx context.Context, count int) (*Network, error) {
	// Those addresses may belong to somebody in any network but an empty one.
	if addrs, err := net.InterfaceAddrs(); err != nil || len(addrs) > 0 {
		return nil, errors.New("machines need an empty network namespace: start this program through Isolated")
	}

	n := new(Network)
	err := script(ctx, nil, `ip link set lo up
		ip link add eth0 address %s type bridge
		ip addr add %s/24 dev eth0
		ip link set eth0 up`, hardwareAddr(ownHost), hostAddr(ownHost))

	for machine := 0; err == nil && machine < count; machine++ {
		err = n.connect(ctx, machine)
	}
	if err != nil {
		n.Close()
		return nil, err
	}

	return n, nil
}

func (n *Network) connect(ctx context.Context, machine int) error {
	idle := proc.Spec{Binary: "unshare", Args: []string{"--net", "sh", "-c", "echo ready; exec sleep infinity"}, NoWait: true}
	holder, err := n.holders.Start(ctx, idle)
	if err != nil {
		return err
	}

	err = proc.Poll(ctx, scriptLimit, func(context.Context) error {
		if said := holder.Log(); said != "ready\n" {
			return fmt.Errorf("machine %d has no namespace: %q", machine, said)
		}
		return nil
	})
	if err != nil {
		return err
	}
	n.spaces = append(n.spaces, fmt.Sprintf("/proc/%d/ns/net", holder.PID()))

	err = script(ctx, nil, `ip link add port%d type veth peer name eth0 address %s netns %d
		ip link set port%[1]d master eth0 up`, machine, hardwareAddr(machine+1), holder.PID())
	if err != nil {
		return err
	}

	return script(ctx, n.enter(machine), `ip link set lo up
		ip addr add %s/24 dev eth0
		ip link set eth0 up`, Host(machine))
}

// Host returns the IP address of a machine on a Network. Machine 0 has 10.0.0.1.
func Host(machine int) string { return hostAddr(machine + 1) }

func hostAddr(number int) string { return fmt.Sprint("10.0.0.", number) }

func hardwareAddr(number int) string { return fmt.Sprintf("02:00:00:00:00:%02x", number) }

// On returns a Spec that runs the same program on a machine. The process is still the program's own, so signals reach it.
func (n *Network) On(machine int, s proc.Spec) proc.Spec {
	words := slices.Concat(n.enter(machine), []string{s.Binary}, s.Args)
	s.Binary = words[0]
	s.Args = words[1:]

	return s
}

func (n *Network) enter(machine int) []string {
	return []string{"nsenter", "--net=" + n.spaces[machine]}
}

// SetLink takes a machine's link down or up. While it is down, the machine's own sends fail at once, and
// the others get "no route to host" when their ARP entries for it have run out.
func (n *Network) SetLink(ctx context.Context, machine int, up bool) error {
	state := "down"
	if up {
		state = "up"
	}

	return script(ctx, n.enter(machine), "ip link set eth0 %s", state)
}

// SetForwarding has the switch pass or drop all packets from and to a machine. Its link stays up.
// After PinNeighbours, nobody gets any error, as behind a firewall.
func (n *Network) SetForwarding(ctx context.Context, machine int, on bool) error {
	if on {
		return script(ctx, nil, "ip link set port%d master eth0", machine)
	}

	return script(ctx, nil, "ip link set port%d nomaster", machine)
}

// PinNeighbours makes the ARP entries between a machine and all others permanent, or lets them age again.
// It takes several commands, so it is no part of SetForwarding, whose instant a caller may want to know.
func (n *Network) PinNeighbours(ctx context.Context, machine int, pinned bool) error {
	state := "stale"
	if pinned {
		state = "permanent"
	}

	pin := func(where []string, number int) error {
		return script(ctx, where, "ip neigh replace %s lladdr %s dev eth0 nud %s", hostAddr(number), hardwareAddr(number), state)
	}

	failures := []error{pin(nil, machine+1), pin(n.enter(machine), ownHost)}
	for other := range n.spaces {
		if other != machine {
			failures = append(failures, pin(n.enter(other), machine+1), pin(n.enter(machine), other+1))
		}
	}

	return errors.Join(failures...)
}

// Close gives the namespaces up. Each vanishes when the caller has ended what it started there.
func (n *Network) Close() { n.holders.Close() }

// script runs shell commands, on a machine if enter leads to one, and stops at the first that fails.
func script(ctx context.Context, enter []string, format string, args ...any) error {
	ctx, cancel := context.WithTimeout(ctx, scriptLimit)
	defer cancel()

	text := fmt.Sprintf(format, args...)
	words := slices.Concat(enter, []string{"sh", "-ec", text})
	if out, err := proc.Output(ctx, words[0], words[1:]...); err != nil {
		return fmt.Errorf("%s: %w: %s", text, err, out)
	}

	return nil
}
