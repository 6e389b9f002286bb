package config

import (
	"context"
	"net"
	"strings"
	"testing"

	"github.com/ringcache/ringcache"
)

// elsewhere is reserved for documentation, so no machine has it. Nothing connects to it.
const elsewhere = "203.0.113.9"

type listing []string

func (l listing) Seeds(context.Context) ([]string, error) { return l, nil }

func TestNodeOnLoopbackIsToldThatItsSeedsCannotReachIt(t *testing.T) {
	ownSeeds := []string{"127.0.0.1:7002", "localhost:7003", "[::1]:7004", ":7005"}
	interfaces, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	for _, addr := range interfaces {
		ownSeeds = append(ownSeeds, net.JoinHostPort(addr.(*net.IPNet).IP.String(), "7002"))
	}

	remote := []string{"127.0.0.1:7002", elsewhere + ":7001"}
	for _, c := range []struct {
		addr, advertise string
		seeds           []string
		want            string
	}{
		{"127.0.0.1:7001", "", remote, "needs --addr with"},
		{"localhost:7001", "", remote, "needs --addr with"},
		{"[::1]:7001", "", remote, "needs --addr with"},
		{":7001", "127.0.0.1", remote, "--advertise"},
		{"127.0.0.1:7001", "", ownSeeds, ""},
		{"127.0.0.1:7001", "203.0.113.1:7001", remote, ""}, // behind a tunnel
		{":7001", "", remote, ""},
		{"203.0.113.1:7001", "", remote, ""},
	} {
		stated := Config{Options: ringcache.Options{Addr: c.addr, Advertise: c.advertise, Password: "p", Seeds: c.seeds}}
		stated.Memory = MachineMemory
		discovered := Config{Options: ringcache.Options{Addr: c.addr, Advertise: c.advertise, Discovery: listing(c.seeds)}}

		for _, warnings := range [][]string{stated.Warnings(), discovered.DiscoveryWarnings(t.Context())} {
			got := strings.Join(warnings, "\n")
			if (strings.Contains(got, "on loopback") != (c.want != "")) || !strings.Contains(got, c.want) {
				t.Errorf("addr %q, advertise %q, seeds %v: the warnings are %q, want %q", c.addr, c.advertise, c.seeds, got, c.want)
			}
		}
	}
}

func TestNodeKnowsItselfInItsDiscovery(t *testing.T) {
	for _, c := range []struct {
		addr, advertise string
		listed          listing
		others          bool
	}{
		{":7001", "203.0.113.1", listing{"203.0.113.1:7001"}, false},
		{":7001", "203.0.113.1", listing{"203.0.113.1:7001", elsewhere + ":7001"}, true},
		{":7001", "203.0.113.1:9001", listing{"203.0.113.1:9001"}, false},
		{":7001", "", listing{"localhost:7001", "[::1]:7001"}, false},
		{":7001", "", listing{"localhost:7002"}, true},
		{"127.0.0.1:7001", "", listing{"localhost:7001"}, false},
		{"127.0.0.1:7001", "", listing{"127.0.0.2:7001"}, true},
		{"127.0.0.1:7001", "", nil, false},
	} {
		node := Config{Options: ringcache.Options{Addr: c.addr, Advertise: c.advertise, Discovery: c.listed}}

		if got, err := node.OthersListed(t.Context()); (got != c.others) || (err != nil) {
			t.Errorf("addr %q, advertise %q: others in %v: %v, %v; want %v", c.addr, c.advertise, c.listed, got, err, c.others)
		}
	}
}
