package clustertest

import (
	"bytes"
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
)

// lastAskFault disturbs a joiner's last Ask to one giver.
type lastAskFault struct {
	delay     time.Duration // of the Ask
	loseReply bool
	sent      atomic.Bool
}

type faultyAskConn struct {
	net.Conn
	*lastAskFault
}

func (c faultyAskConn) Write(b []byte) (int, error) {
	if bytes.Contains(b, []byte("GAINED")) && !bytes.Contains(b, []byte("PREPARE")) && !c.sent.Swap(true) {
		<-time.After(c.delay)
	}

	return c.Conn.Write(b)
}

func (c faultyAskConn) Read(b []byte) (int, error) {
	for {
		n, err := c.Conn.Read(b)
		if err != nil || !c.loseReply || !c.sent.Load() {
			return n, err
		}
	}
}

// join starts the node e, and returns 100 ms after its last Ask has left for a.
func (f *lastAskFault) join(t *testing.T, s *Sim) {
	joiner := s.Open("e", func(o *node.Options) {
		o.Replicas = 1
		dial := o.Dialer
		o.Dialer = func(ctx context.Context, addr string) (net.Conn, error) {
			c, err := dial(ctx, addr)
			if err == nil && addr == "a:7001" {
				c = faultyAskConn{c, f}
			}
			return c, err
		}
	}, "a:7001")
	go joiner.Node.Start(t.Context()) // ends with the test at the latest

	for began := time.Now(); !f.sent.Load(); pass(10 * time.Millisecond) {
		if time.Since(began) > 5*time.Second {
			t.Fatal("no last Ask was sent")
		}
	}
	pass(100 * time.Millisecond)
}

func TestGiverThatDiedWhileItAgreedLostReplicatedKeys(t *testing.T) {
	for _, afterCrash := range []string{"keep", "fade"} {
		// With less weight, the joiner leaves slots to the holders of their backups and to third nodes.
		for name, weight := range map[string]float64{"the taker inherits": 1, "others inherit": 0.25} {
			t.Run(afterCrash+"/"+name, func(t *testing.T) {
				simulate(t, func(t *testing.T, s *Sim) {
					keys := slowlyMoving(t, s, afterCrash, "a", "b", "c", "d")
					keys.write("deleted", "")

					(&lastAskFault{loseReply: true}).join(t, s)
					s.Kill("a")
					if err := s.Get("e").Node.SetWeight(weight); err != nil {
						t.Fatal(err)
					}
					pass(100 * time.Millisecond)
					die(s, "a")

					s.Settled(everySlot()...)
					keys.write("changed", "new")
					hurry(s)
					pass(8 * time.Second)
					keys.check()
					copied(t, s, 1, "b", "c", "d", "e")
				})
			})
		}
	}
}

func TestEarlierCrashKeptABackupFromTakingOver(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		keys := slowlyMoving(t, s, "keep", "a", "b", "c", "d")
		hurry(s)
		die(s, "d")
		pass(8 * time.Second)
		copied(t, s, 1, "a", "b", "c")

		(&lastAskFault{loseReply: true}).join(t, s)
		die(s, "a")
		hurry(s)
		pass(8 * time.Second)
		keys.check()
	})
}

// The giver found its copies missing, since their holder had agreed already, and its attempt to begin them anew ended them.
func TestHeartbeatOfASlowGiverEndedItsBackups(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		keys := slowlyMoving(t, s, "keep", "a", "b", "c")
		slow := &lastAskFault{delay: 1500 * time.Millisecond}
		slow.join(t, s)
		pass(slow.delay)
		keys.write("deleted", "")
		pass(100 * time.Millisecond) // for the changes to reach the copies

		die(s, "a")
		hurry(s)
		pass(8 * time.Second)
		keys.check()
	})
}
