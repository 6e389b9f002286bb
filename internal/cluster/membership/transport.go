package membership

import (
	"context"
	"fmt"
	"log"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/ringcache/ringcache/internal/lib/await"
)

// transport stands between memberlist and the network. memberlist does not
// stop its streams when it shuts down: their goroutines linger until a timeout
// of seconds. This transport knows every stream and closes them, and cuts
// dials short, so that Close is quick and leaves little behind.
type transport struct {
	memberlist.Transport
	port    int // listened on; 0 with Options.Transport
	dial    dialFunc
	streams chan net.Conn   // what memberlist accepts from
	dials   context.Context // of dials and streams, done when Shutdown begins
	cut     context.CancelFunc
	stop    chan struct{}           // closed when the network below is shut down
	packets chan *memberlist.Packet // what memberlist receives from
	called  await.Signal            // a packet or a stream has come
	relays  sync.WaitGroup          // relayStreams and relayPackets

	tracked sync.Map // the open streams, as keys

	sent, received atomic.Uint64 // packets and streams
	deaf           atomic.Bool   // what comes in is dropped, see lockedOut
	closed         atomic.Bool
}

// newTransport wraps o.Transport, or listens on o.Bind if there is none.
func newTransport(o *Options, logger *log.Logger) (*transport, error) {
	t := &transport{streams: make(chan net.Conn), packets: make(chan *memberlist.Packet), stop: make(chan struct{}),
		called: await.NewSignal()}
	if o.Transport != nil {
		t.Transport, t.dial = o.Transport, o.Transport.DialTimeout
	} else if err := t.listen(o, logger); err != nil {
		return nil, fmt.Errorf("gossip cannot listen on %s: %w", o.Bind, err)
	}
	t.dials, t.cut = context.WithCancel(context.Background())
	t.relays.Go(t.relayStreams) // ends at Shutdown, which waits for it
	t.relays.Go(t.relayPackets) // the same
	return t, nil
}

// listen opens the gossip port.
func (t *transport) listen(o *Options, logger *log.Logger) error {
	t.dial = func(addr string, timeout time.Duration) (net.Conn, error) {
		d := net.Dialer{Timeout: timeout}
		if o.Source != nil {
			d.LocalAddr = &net.TCPAddr{IP: o.Source}
		}
		return d.DialContext(t.dials, "tcp", addr)
	}
	if o.Sockets != nil {
		t.inherit(o.Sockets, logger)
		return nil
	}
	if o.TCPOnly {
		streams, err := net.Listen("tcp", o.Bind)
		if err == nil {
			t.inherit(&Sockets{Streams: streams}, logger)
		}
		return err
	}
	bind, _ := netip.ParseAddrPort(o.Bind) // checked by withDefaults
	for attempt := 1; ; attempt++ {
		err := t.open(bind, o.Advertise, logger)
		// For port 0 the kernel picks a free TCP port, which may be taken for UDP.
		if err == nil || bind.Port() != 0 || attempt == 10 {
			return err
		}
	}
}

// open listens for streams and packets.
func (t *transport) open(bind netip.AddrPort, advertise string, logger *log.Logger) error {
	if advertise != "" || !bind.Addr().IsUnspecified() {
		sockets, err := openSockets(bind)
		if err == nil {
			t.inherit(sockets, logger)
		}
		return err
	}

	// Only memberlist's own transport can choose among the machine's addresses.
	both, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{
		BindAddrs: []string{bind.Addr().String()}, BindPort: int(bind.Port()), Logger: logger})
	if err == nil {
		t.Transport = both
		t.port = both.GetAutoBindPort()
	}

	return err
}

// relayStreams passes accepted streams on. After Shutdown has begun it still takes
// them, to close them: the listener waits for its hand-over.
func (t *transport) relayStreams() {
	for {
		select {
		case conn := <-t.Transport.StreamCh():
			if t.deaf.Load() {
				_ = conn.Close()
				continue
			}
			t.received.Add(1)
			t.called.Notify()
			s := t.track(conn)
			select {
			case t.streams <- s:
			case <-t.dials.Done():
			}
		case <-t.stop:
			return
		}
	}
}

// relayPackets passes packets on, and counts them. After Shutdown has begun it drops
// them: the listener waits for its hand-over.
func (t *transport) relayPackets() {
	for {
		select {
		case p := <-t.Transport.PacketCh():
			if t.deaf.Load() {
				continue
			}
			t.received.Add(1)
			t.called.Notify()
			select {
			case t.packets <- p:
			case <-t.dials.Done():
			}
		case <-t.stop:
			return
		}
	}
}

// PacketCh implements memberlist.Transport.
func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// WriteToAddress implements memberlist.NodeAwareTransport.
func (t *transport) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	at, err := t.Transport.WriteTo(b, a.Addr)
	if err == nil {
		t.sent.Add(1)
	}
	return at, err
}

// WriteTo implements memberlist.Transport.
func (t *transport) WriteTo(b []byte, addr string) (time.Time, error) {
	return t.WriteToAddress(b, memberlist.Address{Addr: addr})
}

// StreamCh implements memberlist.Transport.
func (t *transport) StreamCh() <-chan net.Conn { return t.streams }

// DialAddressTimeout implements memberlist.NodeAwareTransport.
func (t *transport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	conn, err := t.dial(a.Addr, timeout)
	if err != nil {
		return nil, err
	}
	t.sent.Add(1)
	return t.track(conn), t.dials.Err()
}

// DialTimeout implements memberlist.Transport.
func (t *transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return t.DialAddressTimeout(memberlist.Address{Addr: addr}, timeout)
}

// track has Shutdown close a connection.
func (t *transport) track(conn net.Conn) net.Conn {
	t.tracked.Store(conn, nil)
	stop := context.AfterFunc(t.dials, func() { _ = conn.Close() })

	return &stream{conn, func() {
		stop()
		t.tracked.Delete(conn)
	}}
}

// hangUp closes the streams that are open. A join that this hits is tried again.
func (t *transport) hangUp() {
	for conn := range t.tracked.Range {
		_ = conn.(net.Conn).Close()
	}
}

// Shutdown implements memberlist.Transport. A second call does nothing.
func (t *transport) Shutdown() error {
	if t.closed.Swap(true) {
		return nil
	}
	t.cut()
	err := t.Transport.Shutdown() // the relays drain its listeners meanwhile
	close(t.stop)
	t.relays.Wait()
	return err
}

// stream is a connection that the transport knows until it is closed.
type stream struct {
	net.Conn
	forget func()
}

// Close implements net.Conn.
func (s *stream) Close() error {
	s.forget()
	return s.Conn.Close()
}
