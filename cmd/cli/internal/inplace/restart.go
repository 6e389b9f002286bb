package inplace

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/lib/logqueue"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

const (
	// commandWait is how long the commands that were read may run before the next step begins.
	commandWait = 100 * time.Millisecond
	// replyWait is how long clients have to read their last replies. The entries are saved meanwhile.
	replyWait = time.Second
)

// self is the node's entry in its View.
func (s *Serving) self() *topology.Member {
	view := s.Parts.Node.View()
	i, _ := view.Index(s.Parts.Node.ID()) // a node is always in its own View
	return view.Member(i)
}

// socket names a listening socket.
type socket struct {
	ip   netip.Addr // zero for every interface, in whichever family
	port int
	udp  bool
	path string // of a Unix socket
}

func socketAt(ip netip.Addr, port int, udp bool) socket {
	ip = ip.Unmap().WithZone("")
	if ip.IsUnspecified() {
		ip = netip.Addr{}
	}
	return socket{ip: ip, port: port, udp: udp}
}

// sockets returns the addresses that the process listens on, by role.
func (s *Serving) sockets() map[string]socket {
	sockets := map[string]socket{}
	add := func(role, text string) {
		if addr, err := netip.ParseAddrPort(text); err == nil { // else there is no such listener
			sockets[role] = socketAt(addr.Addr(), int(addr.Port()), false)
		}
	}

	for i, ln := range s.Clients {
		if addr := ln.Addr(); addr.Network() == "unix" {
			sockets[clientRole(i)] = socket{path: addr.String()}
		} else {
			add(clientRole(i), addr.String())
		}
	}
	add(Admin, s.Admin)
	if s.Proxy != nil {
		add(Proxy, s.Proxy.Addr())
		add(Memcached, s.Proxy.MemcachedAddr())
	}

	advertised, err := netip.ParseAddrPort(s.self().Gossip)
	if err != nil { // a single node
		return sockets
	}
	bound := netip.AddrPortFrom(sockets[data].ip, 0)
	if text := s.Config.Options.GossipAddr; text != "" {
		bound, _ = netip.ParseAddrPort(setting.GossipBind(text)) // gossip has started with it
	}
	sockets[gossipStreams] = socketAt(bound.Addr(), int(advertised.Port()), false)
	if !s.Config.Options.GossipTCP {
		sockets[gossipPackets] = socketAt(bound.Addr(), int(advertised.Port()), true)
	}
	return sockets
}

// WantsHandover implements node.Program.
func (p *Process) WantsHandover() bool { return p.serving.Load().Config.RestartHandover }

// Restart implements node.Program.
func (p *Process) Restart(handOver bool) (err error) {
	p.handOver = handOver
	p.held, err = holdSockets(p.serving.Load().sockets())
	if err == nil {
		close(p.ordered)
	}
	return err
}

// Ordered is closed when it is time to call Replace.
func (p *Process) Ordered() <-chan struct{} { return p.ordered }

// Replace stops serving, saves the entries and executes the next binary. It returns only if the
// process is to end: ctx has ended, the node was told to stop, or nothing can be executed.
func (p *Process) Replace(ctx context.Context) error {
	defer release(p.held)
	s := p.serving.Load()
	log := s.Config.Options.Logger
	if p.handOver {
		s.Parts.Node.HandOverForRestart()
	} else if err := s.Parts.Node.PrepareRestart(ctx); err != nil {
		return err
	}

	next := p.inheritanceOf(s)
	err := s.stop()
	if ctx.Err() != nil || s.Parts.Node.StopAsked() {
		log.Info("the restart in place is called off: the node was told to stop")
		return err
	}
	if err != nil { // an empty node is better than none
		next.Fault = "it did not stop cleanly: " + err.Error()
	}

	log.Info("executing the next binary", "binary", p.binary, "stopped_in", time.Since(next.Paused).Round(time.Millisecond).String())
	logqueue.Of(log).Flush(time.Second / 4) // clients are waiting
	err = errors.New("it was changed after the check")
	if unchanged(p.binary, p.checked) {
		err = next.passTo(p.binary)
	}

	log.Error("the next binary was not executed; the previous one starts again", "binary", p.binary, "error", err)
	next.Fault = fmt.Sprintf("it runs its previous binary, because %s was not executed: %v", p.binary, err)
	return next.passTo(runningBinary)
}

func (p *Process) inheritanceOf(s *Serving) inheritance {
	self := s.self()
	next := inheritance{
		PID:     os.Getpid(),
		Binary:  p.binary,
		Sockets: p.held,
		Host:    self.Host,
		Port:    self.Port,
		Gossip:  self.Gossip,
		Paused:  time.Now(),

		HandedOver: p.handOver,
	}

	for _, m := range s.Parts.Node.View().Members() {
		if m.ID != self.ID && len(next.Members) < membership.MaxSeeds {
			next.Members = append(next.Members, m.Addr())
		}
	}
	return next
}

// stop closes the sessions and then the node. Clients that connect again wait in the backlog of the
// held sockets, where a session that stayed open would get errors from the closed node.
func (s *Serving) stop() error {
	ctx, cancel := context.WithTimeout(context.Background(), replyWait)
	defer cancel()
	var closing sync.WaitGroup
	defer closing.Wait()

	endSessions := func(drain func(context.Context) error) {
		commands, done := context.WithTimeout(ctx, commandWait)
		closing.Go(func() { // ends with ctx
			defer done()
			_ = drain(ctx) // a client that reads nothing is cut off
		})
		<-commands.Done()
	}

	if s.Proxy != nil {
		endSessions(s.Proxy.EndSessions)
	}
	endSessions(s.Parts.Server.Drain)
	return s.Parts.Node.Close()
}

// passTo executes a binary in this process. It returns only if that fails.
func (next *inheritance) passTo(binary string) error {
	text, err := json.Marshal(next)
	if err != nil {
		return err
	}
	if err := os.Setenv(variable, string(text)); err != nil {
		return err
	}

	return execute(binary, next.Sockets)
}
