package main

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/testkit/machines"
)

// sampleEvery is short because a connection takes its counts with it when it closes.
const sampleEvery = 50 * time.Millisecond

// fewMachines is the size of cluster that sampleEvery is meant for.
const fewMachines = 6

// cost is what all servers have spent in a period. The kernel counts it, in the same way for both products.
type cost struct {
	CPU       time.Duration `json:"cpu_ns"`
	PeerBytes uint64        `json:"bytes_between_nodes"`
	Resident  int64         `json:"peak_resident_bytes"`
}

// socket is one end of a TCP connection.
type socket struct {
	id            uint64
	local, remote netip.AddrPort
	bytes         uint64 // sent and received
}

type meter struct {
	cluster *machines.Cluster
	stop    func()

	mu        sync.Mutex
	spent     cost
	cpuBefore time.Duration
	counted   map[uint64]uint64 // bytes, by socket
	err       error
}

func startMeter(ctx context.Context, cluster *machines.Cluster, every time.Duration) *meter {
	m := &meter{cluster: cluster, counted: map[uint64]uint64{}}

	// The sockets grow with the square of the machines. Listing those of 48 so often would take most of a core.
	size := time.Duration(max(1, len(cluster.Members())/fewMachines))
	m.stop = proc.Watch(ctx, size*size*every, m.sample)

	return m
}

func (m *meter) sample() {
	m.mu.Lock()
	defer m.mu.Unlock()

	usage := m.cluster.Usage()
	m.spent.CPU = usage.CPU - m.cpuBefore
	m.spent.Resident = max(m.spent.Resident, usage.Resident)

	servers := map[netip.AddrPort]bool{}
	for _, addr := range m.cluster.Addrs() {
		servers[netip.MustParseAddrPort(addr)] = true
	}

	hosts := map[netip.Addr]bool{}
	for server := range servers {
		hosts[server.Addr()] = true
	}

	count := func(s socket) {
		if servers[s.local] && hosts[s.remote.Addr()] {
			m.spent.PeerBytes += s.bytes - m.counted[s.id]
			m.counted[s.id] = s.bytes
		}
	}

	err := m.cluster.OnRunning(func() error { return eachSocket(count) })
	if err != nil {
		m.err = fmt.Errorf("counting the bytes between nodes: %w", err)
	}
}

// take returns the cost since the previous call.
func (m *meter) take() (cost, error) {
	m.sample()
	m.mu.Lock()
	defer m.mu.Unlock()

	spent := m.spent
	m.cpuBefore += spent.CPU
	m.spent = cost{}

	return spent, m.err
}
