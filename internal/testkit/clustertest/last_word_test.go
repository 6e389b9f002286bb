package clustertest

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
)

// copiesConn asks before it writes a batch of copies. One that is not to be sent vanishes.
type copiesConn struct {
	net.Conn
	sends func() bool
}

func (c copiesConn) Write(b []byte) (int, error) {
	if bytes.Contains(b, []byte("RC.COPIES")) && !c.sends() {
		return len(b), nil
	}

	return c.Conn.Write(b)
}

// filterCopies puts a copiesConn on each connection that a node opens.
func filterCopies(o *node.Options, sends func() bool) {
	dial := o.Dialer
	o.Dialer = func(ctx context.Context, addr string) (net.Conn, error) {
		c, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}

		return copiesConn{c, sends}, nil
	}
}

// addMutableGiver adds the node a to a cluster from slowlyMoving. The result stops its copies.
func addMutableGiver(t *testing.T, s *Sim) *atomic.Bool {
	muted := new(atomic.Bool)
	giver := s.Open("a", func(o *node.Options) {
		o.Replicas = 1
		filterCopies(o, func() bool { return !muted.Load() })
	}, "b:7001")

	if err := giver.Node.Start(t.Context()); err != nil {
		t.Fatal(err)
	}

	return muted
}

// A giver fails just after it has agreed, and members hear of that at different times. Until the taker has
// fetched them, its keys are only in the backups.
func TestBackupsReplaceAGiverWhoeverHearsOfItsDeathFirst(t *testing.T) {
	holders := []string{"b", "c", "d"}
	taker := []string{"e"}

	for name, c := range map[string]struct {
		first, then   []string
		losesLastWord bool
		purges        bool // the taker then cannot claim a backup, and begins its copies from nothing
	}{
		"the taker, without a last word":   {first: taker, then: holders, losesLastWord: true},
		"the holders, without a last word": {first: holders, then: taker, losesLastWord: true},
		"the taker, after a purge":         {first: taker, then: holders, purges: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				keys := slowlyMoving(t, s, "keep", holders...)
				muted := addMutableGiver(t, s)
				hurry(s)
				pass(10 * time.Second)
				copied(t, s, 1, "a", "b", "c", "d")

				muted.Store(c.losesLastWord)
				joiner := openReplica(t, s, 1, "e", "b")
				joiner.Node.Transfer().SetPaused(true)
				pass(500 * time.Millisecond)
				if c.purges {
					s.Do("e", "DELPREFIX", "nothing:")
				}
				pass(3 * time.Second)

				s.Kill("a")
				buryAt := func(names []string) {
					for _, at := range names {
						s.Rumours.Bury(s.ID(at), s.ID("a"))
					}
				}

				buryAt(c.first)
				pass(2 * time.Second)
				buryAt(c.then)
				pass(time.Second)

				joiner.Node.Transfer().SetPaused(false)
				hurry(s)
				pass(8 * time.Second)
				keys.check()
				copied(t, s, 1, "b", "c", "d", "e")
			})
		})
	}
}

// The holders of the backups are to own the slots next, and wait for the taker's agreement.
func TestBackupsOfADeadGiverHideNoWriteOfItsTaker(t *testing.T) {
	holders := []string{"b", "c", "d"}

	simulate(t, func(t *testing.T, s *Sim) {
		slowlyMoving(t, s, "keep", holders...)
		muted := addMutableGiver(t, s)
		hurry(s)
		pass(10 * time.Second)

		var keys []string
		for i := range 500 {
			keys = append(keys, fmt.Sprint("moved:", i))
			s.Follow(3, "b", "SET", keys[i], "old")
		}
		copied(t, s, 1, "a", "b", "c", "d")

		muted.Store(true)
		taker := openReplica(t, s, 1, "e", "b").Node
		taker.Transfer().SetPaused(true)
		pass(3 * time.Second)

		keys = slices.DeleteFunc(keys, func(key string) bool { return s.Do("e", "SET", key, "new").Text() != "OK" })
		if len(keys) == 0 {
			t.Fatal("no key has moved")
		}

		s.Kill("a")
		if err := taker.SetWeight(0); err != nil {
			t.Fatal(err)
		}
		pass(time.Second)

		s.Net.Latency(100 * time.Millisecond)
		for _, at := range holders {
			s.Rumours.Bury(s.ID(at), s.ID("a"))
		}
		pass(50 * time.Millisecond)

		var reads sync.WaitGroup
		for _, at := range holders {
			for _, key := range keys {
				reads.Go(func() {
					if s.Do(at, "GET", key).Text() == "old" {
						t.Errorf("%s answers with the old value of %s", at, key)
					}
				})
			}
		}
		reads.Wait()
	})
}
