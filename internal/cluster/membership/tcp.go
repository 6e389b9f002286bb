package membership

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/lib/errs"
)

const (
	packetStream  = 0xF7 // no message of memberlist begins with this byte
	maxPacket     = 65535
	packetBacklog = 256              // packets queued for one peer; further ones are dropped
	packetConns   = 4 * MaxPeers     // incoming connections at a time; further ones are closed
	senderIdle    = 30 * time.Second // a sender without packets ends
	receiverIdle  = 3 * senderIdle   // so it is the sender that closes
	firstByte     = 2 * timing.Call
)

// tcpTransport is a memberlist.Transport for networks without UDP. Packets travel over
// one connection per peer. Like UDP it may lose packets and never waits for a peer.
// All members of a cluster must use it, or none.
//
// A connection that begins with the byte packetStream carries packets, each after a
// two-byte length. Any other connection is one of memberlist's own streams.
type tcpTransport struct {
	ln       net.Listener
	dial     dialFunc
	log      *log.Logger
	packets  chan *memberlist.Packet
	streams  chan net.Conn
	ctx      context.Context // cancelled by Shutdown, under mu
	cancel   context.CancelFunc
	wg       sync.WaitGroup // accept, receivers, senders
	incoming atomic.Int32   // running receivers

	mu     sync.Mutex
	queues map[string]chan []byte // by address; each has a sender
}

type dialFunc func(addr string, timeout time.Duration) (net.Conn, error)

func serveTCP(ln net.Listener, dial dialFunc, logger *log.Logger) *tcpTransport {
	t := &tcpTransport{ln: ln, dial: dial, log: logger, packets: make(chan *memberlist.Packet),
		streams: make(chan net.Conn), queues: map[string]chan []byte{}}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.wg.Go(t.accept) // ends at Shutdown
	return t
}

func (t *tcpTransport) addr() *net.TCPAddr { return t.ln.Addr().(*net.TCPAddr) }

// FinalAdvertiseAddr implements memberlist.Transport.
func (t *tcpTransport) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	own := t.addr().IP
	if ip != "" {
		own = net.ParseIP(ip)
		if own == nil {
			return nil, 0, fmt.Errorf("%w: advertised gossip address %q is not an IP", errs.ErrConfig, ip)
		}
	}
	if own == nil || own.IsUnspecified() {
		return nil, 0, fmt.Errorf("%w: gossip over TCP listens on every interface: set advertise to the address at which peers reach it", errs.ErrConfig)
	}
	if v4 := own.To4(); v4 != nil {
		own = v4
	}
	return own, cmp.Or(port, t.addr().Port), nil
}

// PacketCh and StreamCh implement memberlist.Transport.
func (t *tcpTransport) PacketCh() <-chan *memberlist.Packet { return t.packets }
func (t *tcpTransport) StreamCh() <-chan net.Conn           { return t.streams }

// DialTimeout implements memberlist.Transport.
func (t *tcpTransport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return t.dial(addr, timeout)
}

func (t *tcpTransport) accept() {
	var wait time.Duration
	for {
		conn, err := t.ln.Accept()
		if err != nil {
			wait = min(max(2*wait, 5*time.Millisecond), time.Second) // out of descriptors, perhaps
			if !sleep(t.ctx, wait) {
				return
			}
			t.log.Printf("[ERR] memberlist: Error accepting TCP connection: %v", err)
			continue
		}
		wait = 0
		t.wg.Go(func() { // ends with the connection, or when memberlist takes it
			defer t.incoming.Add(-1)
			if t.incoming.Add(1) > packetConns || !t.receive(conn) {
				_ = conn.Close()
			}
		})
	}
}

// receive serves a connection, and reports whether memberlist has taken it as a stream.
func (t *tcpTransport) receive(conn net.Conn) (taken bool) {
	defer context.AfterFunc(t.ctx, func() { _ = conn.Close() })()
	r := bufio.NewReader(conn)
	_ = conn.SetReadDeadline(time.Now().Add(firstByte)) // if this fails, so does the read
	first, err := r.ReadByte()
	if err != nil {
		return false
	}
	if first == packetStream {
		t.receivePackets(conn, r)
		return false
	}
	if r.UnreadByte() != nil || conn.SetReadDeadline(time.Time{}) != nil {
		return false
	}
	select {
	case t.streams <- bufferedConn{conn, r}:
		return true
	case <-t.ctx.Done():
		return false
	}
}

func (t *tcpTransport) receivePackets(conn net.Conn, r io.Reader) {
	for conn.SetReadDeadline(time.Now().Add(receiverIdle)) == nil {
		var head [2]byte
		if _, err := io.ReadFull(r, head[:]); err != nil {
			return
		}
		buf := make([]byte, binary.BigEndian.Uint16(head[:])) // memberlist keeps it
		if _, err := io.ReadFull(r, buf); err != nil || len(buf) == 0 {
			return
		}
		select {
		case t.packets <- &memberlist.Packet{Buf: buf, From: conn.RemoteAddr(), Timestamp: time.Now()}:
		case <-t.ctx.Done():
			return
		}
	}
}

// WriteTo implements memberlist.Transport.
func (t *tcpTransport) WriteTo(b []byte, addr string) (time.Time, error) {
	if len(b) > maxPacket {
		return time.Time{}, fmt.Errorf("gossip packet has %d bytes, limit %d", len(b), maxPacket)
	}
	frame := binary.BigEndian.AppendUint16(make([]byte, 0, 2+len(b)), uint16(len(b)))
	frame = append(frame, b...)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() != nil {
		return time.Time{}, net.ErrClosed
	}
	queue := t.queues[addr]
	if queue == nil {
		if len(t.queues) >= 2*MaxPeers {
			return time.Time{}, fmt.Errorf("%w: gossip has %d connections already", errs.ErrShed, len(t.queues))
		}
		queue = make(chan []byte, packetBacklog)
		t.queues[addr] = queue
		t.wg.Go(func() { t.send(addr, queue) }) // ends after senderIdle, on an error, or at Shutdown
	}
	select {
	case queue <- frame:
	default: // lost, as a packet may be
	}
	return time.Now(), nil
}

// send writes the packets for one peer. A failure loses the queue, and the next packet
// starts a new sender.
func (t *tcpTransport) send(addr string, queue chan []byte) {
	defer func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.queues, addr)
	}()
	conn, err := t.dial(addr, timing.Answer)
	if err != nil {
		return
	}
	defer conn.Close()
	for batch := []byte{packetStream}; ; {
		for len(queue) > 0 && len(batch) < 32<<10 {
			batch = append(batch, <-queue...)
		}
		_ = conn.SetWriteDeadline(time.Now().Add(timing.Answer)) // if this fails, so does the write
		if _, err := conn.Write(batch); err != nil {
			return
		}
		select {
		case batch = <-queue:
		case <-time.After(senderIdle):
			return
		case <-t.ctx.Done():
			return
		}
	}
}

// Shutdown implements memberlist.Transport. It waits for every goroutine.
func (t *tcpTransport) Shutdown() error {
	t.mu.Lock()
	t.cancel()
	t.mu.Unlock()
	defer t.wg.Wait()
	if err := t.ln.Close(); !errors.Is(err, net.ErrClosed) {
		return err
	}
	return nil
}

// bufferedConn is a connection whose first bytes are already in r.
type bufferedConn struct {
	net.Conn
	r *bufio.Reader
}

func (c bufferedConn) Read(b []byte) (int, error) { return c.r.Read(b) }
