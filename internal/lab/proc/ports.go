package proc

import (
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"
)

// GossipOffset is how far a node's gossip port is above its data port.
const GossipOffset = 10000

const (
	maxPorts = 200 // that are tried for a free pair
	maxGiven = 128 // ports that are remembered as given

	// Data ports lie from firstPort on, portRange of them, and so do their gossip
	// ports GossipOffset above. None of them is one that a system gives to outgoing
	// connections (32768 and above on Linux): those come and go by the thousand, and
	// one could have taken the port before the process listens.
	firstPort = 10_000
	portRange = 8_000
)

// given has the latest ports that FreePorts returned. Their processes may not listen yet, so
// they still look free.
var given struct {
	sync.Mutex
	ports []int
}

// FreeAddr finds an address on a loopback host whose data port and gossip port are
// free at the moment.
func FreeAddr(host string) (string, error) {
	port, err := FreePorts(host, 1)
	if err != nil {
		return "", err
	}
	return net.JoinHostPort(host, strconv.Itoa(port)), nil
}

// FreePorts finds n data ports in a row, from the returned one on, that are free with
// their gossip ports at the moment. They are drawn, so that programs that look for
// some at the same time hardly ever find the same.
func FreePorts(host string, n int) (int, error) {
	given.Lock()
	defer given.Unlock()
	for range maxPorts {
		base := firstPort + rand.IntN(portRange-n+1)
		free := true
		for i := 0; i < n && free; i++ {
			free = !slices.Contains(given.ports, base+i) && freePair(host, base+i)
		}
		if free {
			for i := range n {
				given.ports = append(given.ports, base+i)
			}
			given.ports = given.ports[max(len(given.ports)-maxGiven, 0):]
			return base, nil
		}
	}
	return 0, fmt.Errorf("no %d free pairs of ports for nodes at %s (data port and data port + %d)", n, host, GossipOffset)
}

// freePair tells whether a node could listen.
func freePair(host string, port int) bool {
	data, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
	if err != nil {
		return false
	}
	defer data.Close()
	gossip := net.JoinHostPort(host, strconv.Itoa(port+GossipOffset))
	stream, err := net.Listen("tcp", gossip)
	if err != nil {
		return false
	}
	defer stream.Close()
	packets, err := net.ListenPacket("udp", gossip)
	if err != nil {
		return false
	}
	return packets.Close() == nil
}
