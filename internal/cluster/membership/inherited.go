package membership

import (
	"bytes"
	"context"
	"errors"
	"log"
	"net"
	"time"

	"github.com/hashicorp/memberlist"
)

// readPause keeps a socket whose reads fail from taking a whole processor.
const readPause = 10 * time.Millisecond

// Sockets are a gossip port that is open already, because the previous process has passed it on.
type Sockets struct {
	Streams net.Listener
	Packets net.PacketConn // nil with Options.TCPOnly
}

// inherit makes the transport use open sockets, which memberlist's own transport cannot do.
func (t *transport) inherit(sockets *Sockets, logger *log.Logger) {
	tcp := serveTCP(sockets.Streams, t.dial, logger)
	t.port = tcp.addr().Port
	if sockets.Packets == nil {
		t.Transport = tcp
		return
	}

	udp := &udpTransport{tcpTransport: tcp, conn: sockets.Packets}
	tcp.wg.Go(func() { udp.readPackets(tcp.ctx) }) // ends at Shutdown
	t.Transport = udp
}

// udpTransport is a tcpTransport whose packets travel over UDP.
type udpTransport struct {
	*tcpTransport
	conn net.PacketConn
}

func (t *udpTransport) readPackets(ctx context.Context) {
	buf := make([]byte, maxPacket)
	for ctx.Err() == nil {
		n, from, err := t.conn.ReadFrom(buf)
		if err != nil {
			sleep(ctx, readPause)
			continue
		}
		if n == 0 {
			continue
		}

		packet := &memberlist.Packet{Buf: bytes.Clone(buf[:n]), From: from, Timestamp: time.Now()}
		select {
		case t.packets <- packet:
		case <-ctx.Done():
		}
	}
}

// WriteTo implements memberlist.Transport.
func (t *udpTransport) WriteTo(b []byte, addr string) (time.Time, error) {
	to, err := net.ResolveUDPAddr("udp", addr)
	if err != nil {
		return time.Time{}, err
	}

	_, err = t.conn.WriteTo(b, to)
	return time.Now(), err
}

// Shutdown implements memberlist.Transport.
func (t *udpTransport) Shutdown() error {
	return errors.Join(t.conn.Close(), t.tcpTransport.Shutdown())
}
