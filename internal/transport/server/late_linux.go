package server

import (
	"time"

	"golang.org/x/sys/unix"
)

// How many probes may go unanswered before the kernel ends a connection: its default, and the most that it allows.
const (
	usualProbes = 9
	mostProbes  = 127
)

// setProbing has the kernel probe a silent connection every second, or at the usual pace again.
func setProbing(fd int, often bool) {
	seconds := keepAliveSeconds
	count := usualProbes
	if often {
		seconds = 1
		count = mostProbes
	}

	// These fail for a socket that is closed or no TCP socket, and then there is nothing to probe.
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_KEEPCNT, count)
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, seconds)
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, seconds)
	_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1)
}

// unanswered tells whether the other machine ignores probes, or the repeats of a reply, which take their place.
// One alone may simply be on its way.
func unanswered(fd int) bool {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)

	return err == nil && max(info.Probes, info.Retransmits) > 1 && int64(info.Last_ack_recv) >= outOfReachAfter.Milliseconds()
}

func socketHasUnread(fd int) bool {
	unread, err := unix.IoctlGetInt(fd, unix.SIOCINQ)

	return err == nil && unread > 0
}

// timeInBacklog returns how long a connection has waited to be accepted.
func timeInBacklog(a arrival) (waited time.Duration) {
	look := func(fd uintptr) {
		// Nothing has been sent yet, so the kernel counts from the handshake.
		if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			waited = time.Duration(info.Last_data_sent) * time.Millisecond
		} else {
			waited = time.Second // a Unix socket does not say, so all are in doubt that come within this time
		}
	}

	switch a := a.(type) {
	case *rawArrival:
		look(uintptr(a.fd))
	case stdArrival:
		withSocketOf(a.Conn, look)
	}

	return waited
}

func (c *loopConn) probe(often bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	setProbing(int(c.fd), often)
}

func (c *loopConn) outOfReach() bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	return unanswered(int(c.fd))
}

func (c *loopConn) inputWaits() bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	return socketHasUnread(int(c.fd))
}

// owesRefusals puts off the end of a session in doubt whose bytes wait in the ring's buffers, where inputWaits cannot see
// them. It stops the ring from receiving more, so that they run out. Only the loop calls it.
func (c *loopConn) owesRefusals() bool {
	if c.stream.first == 0 || !c.s.InDoubt() {
		return false
	}

	c.stopStream()

	return true
}

func (t *stdTransport) inputWaits() (has bool) {
	t.withSocket(func(fd uintptr) { has = socketHasUnread(int(fd)) })

	return has
}

func (t *stdTransport) probe(often bool) {
	t.withSocket(func(fd uintptr) { setProbing(int(fd), often) })
}

func (t *stdTransport) socketOutOfReach() (is bool) {
	t.withSocket(func(fd uintptr) { is = unanswered(int(fd)) })

	return is
}
