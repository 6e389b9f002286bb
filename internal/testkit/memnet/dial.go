package memnet

import (
	"context"
	"fmt"
	"net"
	"os"
	"sync"
	"syscall"
)

// Listen opens the address of a node.
func (n *Network) Listen(name, addr string) net.Listener { return n.listen(name, addr) }

func (n *Network) listen(name, addr string) *listener {
	l := &listener{net: n, name: name, addr: addr, accept: make(chan net.Conn), done: make(chan struct{})}
	n.mu.Lock()
	n.listeners[addr] = l
	n.mu.Unlock()
	return l
}

// Blackhole makes dials of an address hang until their context ends, or ends that for later ones.
func (n *Network) Blackhole(addr string, on bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.holes[addr] = on
}

// LoseDials makes the dials from one node to another that wait for a cut hang until their context ends, as TCP's
// pause before its next attempt does. Later ones are not affected.
func (n *Network) LoseDials(from, to string) { n.losses.Store([2]string{from, to}, new(int)) }

// Dials counts the attempts to connect to an address.
func (n *Network) Dials(addr string) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.dials[addr]
}

func errRefused() error {
	return &net.OpError{Op: "dial", Net: "mem", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
}

// Dialer opens connections in the name of a node.
func (n *Network) Dialer(name string) func(ctx context.Context, addr string) (net.Conn, error) {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		n.mu.Lock()
		l, hole := n.listeners[addr], n.holes[addr]
		n.dials[addr]++
		n.mu.Unlock()
		if hole {
			<-ctx.Done()
			return nil, fmt.Errorf("dial %s: %w", addr, ctx.Err())
		}
		if _, silenced := n.silenced.Load(name); l == nil || silenced {
			return nil, errRefused()
		}
		lostBefore, _ := n.losses.Load([2]string{name, l.name})
		if err := n.Reach(ctx, name, l.name); err != nil {
			return nil, fmt.Errorf("dial %s: %w", addr, err)
		}
		if lost, _ := n.losses.Load([2]string{name, l.name}); lost != lostBefore {
			<-ctx.Done()
			return nil, fmt.Errorf("dial %s: %w", addr, ctx.Err())
		}
		a, b := net.Pipe()
		if n.Buffered {
			a, b = Pipe(0)
		}
		client := &conn{Conn: a, net: n, from: name, to: l.name, done: make(chan struct{})}
		server := &conn{Conn: b, net: n, from: l.name, to: name, done: make(chan struct{})}
		n.mu.Lock()
		n.conns[client], n.conns[server] = struct{}{}, struct{}{}
		n.mu.Unlock()
		select {
		case l.accept <- server:
			return client, nil
		case <-l.done:
			client.shut()
			server.shut()
			return nil, errRefused()
		case <-ctx.Done():
			client.shut()
			server.shut()
			return nil, fmt.Errorf("dial %s: %w", addr, ctx.Err())
		}
	}
}

type listener struct {
	net        *Network
	name, addr string
	accept     chan net.Conn
	once       sync.Once
	done       chan struct{}
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.accept:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.shut()
	return nil
}

// shut closes the listener.
func (l *listener) shut() {
	l.once.Do(func() {
		close(l.done)
		l.net.mu.Lock()
		if l.net.listeners[l.addr] == l {
			delete(l.net.listeners, l.addr)
		}
		l.net.mu.Unlock()
	})
}

func (l *listener) Addr() net.Addr { return address(l.addr) }

type address string

func (address) Network() string  { return "mem" }
func (a address) String() string { return string(a) }
