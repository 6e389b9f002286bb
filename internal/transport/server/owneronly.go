package server

import (
	"github.com/ringcache/ringcache/internal/protocol/event"
)

const (
	// maxNamedProxies and maxProxyAddr keep the answer to a status small, whatever clients declare.
	maxNamedProxies = 32
	maxProxyAddr    = 64
)

// declareOwnerOnly follows replycode.CapaOwnerOnly.
func (s *Session) declareOwnerOnly(addr []byte) {
	name := event.Printable(string(addr[:min(len(addr), maxProxyAddr)]))
	s.change(func(p *profile) { p.ownerOnlyProxy = name })
}

// OwnerOnlyProxies names connected proxies which have said that they read no replicas. Most listen on loopback,
// so only their machines tell them apart. ownHost is the name of this one.
func (s *Server) OwnerOnlyProxies(ownHost string) (names []string) {
	for _, c := range s.clients() {
		addr := c.profile.Load().ownerOnlyProxy
		if addr == "" || len(names) == maxNamedProxies {
			continue
		}

		machine := ownHost
		if from := host(c.remote); from.IsValid() {
			machine = from.String()
		}
		names = append(names, addr+" on "+machine)
	}

	return names
}
