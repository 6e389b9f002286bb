package server

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"net"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringcache/ringcache/internal/transport/poller"
)

// On a loop, crypto/tls never touches the socket: it turns received bytes into plain text and
// replies into records, in memory, and the loop moves them as it does for any connection.
//
// Two rules keep the rest of the loop unaware of it. All whole records are decrypted as soon as they
// are read, so no command hides in crypto/tls while epoll is silent. And replies wait as plain text
// and are encrypted just before they are sent, so only one piece is ever held in both forms.

const (
	// maxPlain is the plain text of one record.
	maxPlain = 16 << 10
	// maxSealed is about how many bytes of one connection are encrypted at once.
	maxSealed = 8 * maxPlain
	// maxUnsent bounds the records that wait. Only a client that asks for new keys again and again
	// without reading the answers gets there.
	maxUnsent = 2 * maxSealed
)

var errKeyUpdates = errors.New("too many unread answers to TLS messages")

// secure is the TLS state of a loop's connection.
type secure struct {
	conn     *tls.Conn
	records  records
	fd       int           // the socket as the handshake has left it; -1 if that has failed
	input    *bytes.Buffer // where conn keeps received records, or nil; see tlsbuffers_linux.go
	borrowed *recordBuffer // the memory of input, or nil
	// unsent are records that the socket has not taken. They count in loopConn.waiting, and go
	// before its queue.
	unsent  []byte
	ended   bool // by close_notify or a fault: nothing more is decrypted
	goodbye bool // our close_notify was made
}

// records is what crypto/tls has in place of a socket.
type records struct {
	handshake *handshake // while it lasts
	in, out   []byte     // afterwards, for one call: what it may read, and what it has written
	framing   framing    // of what it has read
}

// framing follows the bounds of the records in a stream.
type framing struct {
	header [5]byte // type, version and length
	seen   int     // bytes of header
	left   int     // bytes of the record behind it
}

// take passes over the bytes at the start of b that belong to one record, and returns their number.
func (f *framing) take(b []byte) int {
	n := copy(f.header[f.seen:], b)
	f.seen += n
	if f.seen < len(f.header) {
		return n
	}
	if n > 0 {
		f.left = int(binary.BigEndian.Uint16(f.header[3:]))
	}
	body := min(f.left, len(b)-n)
	f.left -= body
	if f.left == 0 {
		f.seen = 0
	}
	return n + body
}

// Read stops at the end of a record. With the start of the next one in its buffer, crypto/tls would
// make room for two, and keep that as long as the connection lasts.
func (r *records) Read(b []byte) (int, error) {
	switch {
	case r.handshake != nil:
		n, err := r.handshake.Read(b)
		for at := 0; at < n; {
			at += r.framing.take(b[at:n])
		}
		return n, err
	case len(r.in) == 0:
		return 0, unix.EAGAIN // a temporary net.Error: crypto/tls keeps a partial record and goes on later
	}
	n := r.framing.take(r.in[:min(len(r.in), len(b))])
	copy(b, r.in[:n])
	r.in = r.in[n:]
	return n, nil
}

func (r *records) Write(b []byte) (int, error) {
	if r.handshake != nil {
		return r.handshake.Write(b)
	}
	r.out = append(r.out, b...)
	return len(b), nil
}

func (*records) Close() error                     { return nil }
func (*records) LocalAddr() net.Addr              { return nil }
func (*records) RemoteAddr() net.Addr             { return nil }
func (*records) SetDeadline(time.Time) error      { return nil }
func (*records) SetReadDeadline(time.Time) error  { return nil }
func (*records) SetWriteDeadline(time.Time) error { return nil }

// unseal turns the result of a read into that of a connection without TLS.
func (c *loopConn) unseal(t *poller.Transfer) {
	if c.tls.ended {
		t.N = 0
		return
	}
	plain := c.decrypt(t.Buf[:t.N])
	c.sendAnswers()
	if c.fd < 0 { // that has closed it, and t.Buf may be gone
		plain = nil
	}
	if len(plain) > len(t.Buf) { // it has completed a record that began in an earlier read
		t.Buf = c.extend(len(plain))
	}
	t.N = copy(t.Buf, plain)
	if t.N == 0 {
		t.Errno = unix.EAGAIN
	}
}

// decrypt returns the plain text of all records that in completes. It is valid until the loop's
// next call.
func (c *loopConn) decrypt(in []byte) []byte {
	t, plain := c.tls, c.l.plain[:0]
	t.records.in = in
	t.borrowInput()
	var err error
	for err == nil {
		plain = slices.Grow(plain, maxPlain)
		var n int
		n, err = t.conn.Read(plain[len(plain):cap(plain)])
		plain = plain[:len(plain)+n]
	}
	t.records.in, c.l.plain = nil, plain
	if err == unix.EAGAIN {
		t.returnInput()
	} else {
		// From now on the socket reports its end, whenever the session is ready for that.
		t.ended = true
		_ = unix.Shutdown(int(c.fd), unix.SHUT_RD) // if it fails, it has ended already
	}
	return plain
}

// extend returns room for n bytes behind those in the session's own buffer. They have been read, so
// the budget cannot refuse them; they are at most one record more than it has allowed.
func (c *loopConn) extend(n int) []byte {
	c.takeSpare(c.filled + n)
	if size := max(c.filled+n, firstRead); size > len(c.in) {
		c.in = c.region.resize(c.srv, c.in, c.filled, size)
		c.book(true)
	}
	return c.in[c.filled:]
}

// sendAnswers queues what crypto/tls has written while it was reading: an alert, or its own key update.
func (c *loopConn) sendAnswers() {
	answers := c.tls.records.out
	if len(answers) == 0 {
		return
	}
	c.tls.records.out = nil
	if len(c.tls.unsent)+len(answers) > maxUnsent {
		c.failed(errKeyUpdates)
		return
	}
	c.holdRecords(answers)
	c.updateEvents()
	c.l.watch(c)
}

// seal appends the records for plain to dst. It fails after a fatal alert.
func (c *loopConn) seal(dst, plain []byte) (_ []byte, ok bool) {
	t := c.tls
	t.records.out = dst
	n, err := t.conn.Write(plain)
	c.l.netOut += int64(n)
	dst, t.records.out = t.records.out, nil
	return dst, err == nil
}

// addSealed is takeDirty for one connection. Small replies join the batch; a large one is sent at
// once, so that its records need no memory beside those of others.
func (c *loopConn) addSealed() {
	l, replies := c.l, c.s.w.Buf
	from := len(l.sealed)
	var ok bool
	l.sealed, ok = c.seal(l.sealed, replies[:min(len(replies), maxSealed)])
	t := poller.Transfer{FD: c.fd, Buf: l.sealed[from:]}
	switch {
	case !ok:
		t.Errno = unix.EPIPE
	case len(replies) <= maxPlain:
		l.senders[len(l.sends)] = c
		l.sends = append(l.sends, t)
		return
	default:
		t.Send()
		c.countSend(t.N)
	}
	c.sent(&t)
	l.sealed = l.sealed[:from]
}

// sentSealed is sent for the records of addSealed.
func (c *loopConn) sentSealed(t *poller.Transfer) {
	c.holdRecords(t.Buf[t.N:])
	if sealed := min(len(c.s.w.Buf), maxSealed); sealed < len(c.s.w.Buf) || c.waiting > 0 {
		c.sendLater(sealed)
		return
	}
	c.s.w.Buf = c.s.w.Buf[:0]
	c.afterFlush()
}

// holdRecords keeps records until the socket takes them.
func (c *loopConn) holdRecords(b []byte) {
	if len(b) == 0 {
		return
	}
	if c.waiting == 0 {
		c.restartWriteTimeout()
	}
	c.setUnsent(append(c.tls.unsent, b...))
}

// setUnsent changes secure.unsent and its accounts.
func (c *loopConn) setUnsent(b []byte) {
	more := len(b) - len(c.tls.unsent)
	c.tls.unsent = b
	if len(b) == 0 {
		c.tls.unsent = nil
	}
	c.addWaiting(more)
	c.mu.Lock()
	c.account(c.own, c.queueHeld+more, 0, true)
	c.mu.Unlock()
}

// sendSealed sends the records that wait or, if there are none, the next piece of the queue.
func (c *loopConn) sendSealed() unix.Errno {
	l, t := c.l, poller.Transfer{FD: c.fd, Buf: c.tls.unsent}
	if len(t.Buf) > 0 {
		t.Send()
		c.countSend(t.N)
		c.setUnsent(t.Buf[t.N:])
		c.progressed(t.N)
		return t.Errno
	}
	sealed, size := l.sealed, 0
	for i := 0; i < len(c.queue) && size < maxSealed; i++ {
		rest := c.queue[i].rest
		rest = rest[:min(len(rest), maxSealed-size)]
		var ok bool
		if sealed, ok = c.seal(sealed, rest); !ok {
			return unix.EPIPE
		}
		size += len(rest)
	}
	t.Buf, l.sealed = sealed[len(l.sealed):], sealed[:len(l.sealed)]
	t.Send()
	c.countSend(t.N)
	c.holdRecords(t.Buf[t.N:])
	c.dequeue(size)
	c.progressed(t.N)
	return t.Errno
}

// sayGoodbye sends close_notify, once. It reports false if that has to wait for the client.
func (c *loopConn) sayGoodbye() bool {
	if c.tls.goodbye {
		return true
	}
	c.tls.goodbye = true
	_ = c.tls.conn.CloseWrite() // it writes to memory
	t := poller.Transfer{FD: c.fd, Buf: c.tls.records.out}
	c.tls.records.out = nil
	if len(t.Buf) == 0 {
		return true
	}
	t.Send()
	if t.N == len(t.Buf) || t.Errno != 0 && t.Errno != unix.EAGAIN {
		return true
	}
	c.holdRecords(t.Buf[t.N:])
	c.updateEvents()
	c.l.watch(c)
	return false
}
