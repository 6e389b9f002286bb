package clustertest

import (
	"bytes"
	"cmp"
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
)

// slowQuestions delays the calls by which z asks for its place. Probes pass, as between machines that are short of CPU.
type slowQuestions struct {
	slow        atomic.Bool
	quickTenure bool          // only the barrier's calls are slow
	delay       time.Duration // of each call; 0: two seconds
}

func (q *slowQuestions) slowFor(d time.Duration) {
	q.slow.Store(true)
	time.AfterFunc(d, func() { q.slow.Store(false) })
}

func (q *slowQuestions) install(o *node.Options) {
	if o.Host != "z" {
		return
	}

	dial := o.Dialer
	o.Dialer = func(ctx context.Context, addr string) (net.Conn, error) {
		c, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}

		return &slowQuestionConn{Conn: c, questions: q}, nil
	}
}

type slowQuestionConn struct {
	net.Conn
	questions *slowQuestions
}

func (c *slowQuestionConn) Write(b []byte) (int, error) {
	tenure := bytes.Contains(b, []byte("RC.TENURE")) && !c.questions.quickTenure
	if c.questions.slow.Load() && (tenure || bytes.Contains(b, []byte("RC.RELEASE"))) {
		pass(cmp.Or(c.questions.delay, 2*time.Second))
	}

	return c.Conn.Write(b)
}

// unblock ends a cut that has cost no connection.
func (u *unplugged) unblock() {
	for _, other := range u.others {
		u.Net.Block("z", other, false)
	}
	u.Net.Block("z", "client", false)
}

func TestSlowMembersPassedForSilentOnesAfterACut(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		var questions slowQuestions
		u := newUnplugged(t, s, 3, questions.install)
		read := u.reader("z:7001", "GET|"+u.ofZ)

		u.replaceZ(20 * time.Second)
		questions.slowFor(4 * time.Second)
		u.unblock()

		u.keepReading(map[string]func() (string, error){"GET": read})
	})
}

// freezeZ has z replaced while all keys get a value, and ends at the moment at which it wakes.
func (u *unplugged) freezeZ(clocks *Clocks, value string) {
	// The goroutines of z cannot be stopped. Commands keep it from taking the time for a seclusion.
	neighbour := u.connect("neighbour", "z:7001")
	u.unplug()
	for range 18 {
		if _, err := neighbour.Ask(time.Second, "GET", u.ofZ); err != nil {
			u.t.Fatal(err)
		}
		pass(time.Second)
	}
	u.store(value)

	clocks.Away("z", 9*time.Second)
	u.unblock()
}

func TestSlowMembersPassedForSilentOnesAfterAFreeze(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		var questions slowQuestions
		clocks := NewClocks()
		u := newUnplugged(t, s, 3, questions.install, func(o *node.Options) { o.Now = clocks.Of(o.Host) })
		read := u.reader("z:7001", "GET|"+u.ofZ)

		u.freezeZ(clocks, "new")
		questions.slowFor(4 * time.Second)

		u.keepReading(map[string]func() (string, error){"GET": read})
	})
}

func TestNodeThatDroppedItsWeightOnWakingServedOldValues(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		questions := slowQuestions{quickTenure: true}
		clocks := NewClocks()
		u := newUnplugged(t, s, 3, questions.install, func(o *node.Options) {
			o.Now = clocks.Of(o.Host)
		})

		u.freezeZ(clocks, "old")
		pass(30 * time.Second)
		read := u.reader("z:7001", "GET|"+u.ofZ)

		u.freezeZ(clocks, "new")
		questions.slowFor(4 * time.Second)
		u.keepReading(map[string]func() (string, error){"GET": read})

		v := s.Get("z").Node.View()
		if self, _ := v.Index(s.ID("z")); v.OwnedBy(self) > 0 {
			t.Error("z has kept its weight")
		}
	})
}

func TestNodeThatWakesWithoutMembersServesAfterASecond(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		clocks := NewClocks()
		u := newUnplugged(t, s, 3, func(o *node.Options) { o.Now = clocks.Of(o.Host) })
		neighbour := u.connect("neighbour", "z:7001")

		u.unplug()
		pass(time.Millisecond)
		clocks.Away("z", 9*time.Second)
		pass(200 * time.Millisecond) // it notices

		reply, err := neighbour.Ask(1100*time.Millisecond, "GET", u.ofZ)
		if err != nil || !bytes.Contains(reply, []byte("old")) {
			t.Errorf("%q, %v", reply, err)
		}
	})
}
