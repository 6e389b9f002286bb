package membership

import (
	"bytes"
	"context"
	"errors"
	"log"
	"net"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"
)

// readPause keeps a socket whose reads fail from taking a whole processor.
const readPause = 10 * time.Millisecond

// packetRoom is the receive buffer that memberlist asks for.
const packetRoom = 2 << 20

// Sockets are an open gossip port, such as one that the previous process has passed on.
type Sockets struct {
	Streams net.Listener
	Packets net.PacketConn // nil with Options.TCPOnly
}

// openSockets opens a gossip port. memberlist's own transport would allocate 64 KiB for each packet, which is
// half of all that a node allocates while a large cluster starts.
func openSockets(bind netip.AddrPort) (*Sockets, error) {
	streams, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(bind))
	if err != nil {
		return nil, err
	}

	bind = netip.AddrPortFrom(bind.Addr(), streams.Addr().(*net.TCPAddr).AddrPort().Port())
	packets, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(bind))
	if err != nil {
		return nil, errors.Join(err, streams.Close())
	}
	_ = packets.SetReadBuffer(packetRoom) // the system's default does too, but loses more of a burst

	return &Sockets{Streams: streams, Packets: packets}, nil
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
