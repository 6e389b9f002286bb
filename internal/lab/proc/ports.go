package proc

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
)

// GossipOffset is how far a node's gossip port is above its data port.
const GossipOffset = 10000

const (
	maxPorts = 200 // that are tried for a free pair
	maxGiven = 128 // ports that stay claimed

	// Data ports lie from firstPort on, portRange of them, and so do their gossip
	// ports GossipOffset above. None of them is one that a system gives to outgoing
	// connections (32768 and above on Linux): those come and go by the thousand, and
	// one could have taken the port before the process listens.
	firstPort = 10_000
	portRange = 8_000
)

// given has the claims of the latest ports that FreePorts returned. Their processes may not listen
// yet, so they still look free. A claim is the UDP port of the data port's number: no server here
// uses that, and every other program that draws ports sees it.
var given struct {
	sync.Mutex
	claims []net.PacketConn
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
// their gossip ports at the moment, and that no program has been given lately.
func FreePorts(host string, n int) (int, error) {
	given.Lock()
	defer given.Unlock()
	for range maxPorts {
		base := firstPort + rand.IntN(portRange-n+1)
		claims, ok := claim(host, base, n)
		if !ok {
			continue
		}
		given.claims = append(given.claims, claims...)
		old := max(len(given.claims)-maxGiven, 0)
		release(given.claims[:old])
		given.claims = given.claims[old:]
		return base, nil
	}
	return 0, fmt.Errorf("no %d free pairs of ports for nodes at %s (data port and data port + %d)", n, host, GossipOffset)
}

// claim takes n ports from base on, or none.
func claim(host string, base, n int) (claims []net.PacketConn, ok bool) {
	for port := base; port < base+n; port++ {
		// The claim comes first, because freePair listens for a moment, and must not do so
		// while somebody else's process is starting there.
		c, err := net.ListenPacket("udp", net.JoinHostPort(host, strconv.Itoa(port)))
		if err == nil {
			claims = append(claims, c)
		}
		if err != nil || !freePair(host, port) {
			release(claims)
			return nil, false
		}
	}
	return claims, true
}

func release(claims []net.PacketConn) {
	for _, c := range claims {
		_ = c.Close() // nothing was sent on it
	}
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
