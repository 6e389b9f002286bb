package server

import (
	"io"
	"net"
	"testing"

	"github.com/ringcache/ringcache/internal/transport/poller"
)

// A socket is full, and yet nothing is queued, if it has just taken the whole of the last reply.
func TestAReplyOfWhichTheSocketTakesNothingArrivesLater(t *testing.T) {
	for _, kind := range []string{IOEpoll, IOUring} {
		t.Run(kind, func(t *testing.T) {
			needs(t, kind)
			t.Chdir(t.TempDir()) // the path of a socket must be short

			// Unlike one of TCP, a Unix socket stays full until its client reads.
			ln, err := net.Listen("unix", "socket")
			if err != nil {
				t.Fatal(err)
			}
			ln.(*net.UnixListener).SetUnlinkOnClose(false) // the loop closes it, and keeps a duplicate

			node := &countingNode{fakeNode: newFakeNode()}
			s, _ := start(t, Options{Handler: node, IO: kind, Loops: 1, Listener: ln})

			clients := make([]*peerConn, 8) // a few replies would leave by plain calls
			for i := range clients {
				conn, err := net.Dial("unix", "socket")
				if err != nil {
					t.Fatal(err)
				}
				clients[i] = wrap(t, conn)
			}
			slow := clients[0]
			holder := clients[len(clients)-1]
			others := clients[1 : len(clients)-1]

			// The loop is held up, so that it answers all in one batch.
			holder.send("DBSIZE\r\n")
			<-node.entered
			unread := fillSocket(s.snapshot()[0])
			slow.send("ECHO first\r\n")
			for _, c := range others {
				c.send("PING\r\n")
			}
			close(node.release)
			for _, c := range others {
				c.expect("PONG")
			}

			if _, err := io.CopyN(io.Discard, slow, unread); err != nil {
				t.Fatal(err)
			}
			slow.ask("ECHO second", "first", "second")
		})
	}
}

// fillSocket writes to the client of a session until its socket takes no more, and returns how many bytes that was.
func fillSocket(s *Session) (sent int64) {
	filler := poller.Transfer{FD: s.transport.(*loopConn).fd, Buf: make([]byte, 64<<10)}
	for filler.Errno == 0 {
		filler.Send()
		sent += int64(filler.N)
	}

	return sent
}
