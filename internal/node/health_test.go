package node

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

// reporter is membership that takes note of what it is told.
type reporter struct {
	Members
	degraded atomic.Bool
}

func (*reporter) Messages() (sent, received uint64) { return 0, 0 }

func (r *reporter) SetDegraded(on bool) { r.degraded.Store(on) }
func (r *reporter) Snapshot() membership.Snapshot {
	return membership.Snapshot{}
}
func (r *reporter) Close() error { return nil }

// A node whose timers are late tells its peers and INFO, and takes that back when it recovers.
func TestDegradedIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var skipped atomic.Int64
		n := alone(t, func(o *Options) {
			o.Engine.NoBackground = true
			o.Now = func() time.Time { return time.Now().Add(time.Duration(skipped.Load())) }
		})
		r := &reporter{}
		n.mem.Store(new(Members(r)))
		n.wg.Go(n.health.checkLoop)
		<-time.After(50 * time.Millisecond) // between two ticks
		for range 5 {
			skipped.Add(int64(time.Second))
			<-time.After(time.Second)
		}
		if !r.degraded.Load() || !strings.Contains(n.Info(), "ringcache_degraded:its timers") {
			t.Errorf("peers were told %v; INFO says nothing", r.degraded.Load())
		}
		<-time.After(10 * time.Second)
		if r.degraded.Load() || !strings.Contains(n.Info(), "ringcache_degraded:no") {
			t.Error("the node is still degraded")
		}
	})
}

// A dial that asks for the data is answered only when a slot can be held: heartbeats
// and handshakes say nothing of that.
func TestPingReachesTheData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		script := stuckScript{end: make(chan struct{})}
		n := alone(t, func(o *Options) {
			o.Engine.Shards, o.Engine.NoBackground = 1, true
			o.Now = time.Now
			o.Scripts = script
		})
		ping := func() string {
			var w resp.Writer
			n.health.ping(true, &w)
			return string(w.Buf)
		}
		if got := ping(); got != "+PONG\r\n" {
			t.Error(got)
		}
		go run(t, n, 2, "EVAL", "", "1", "k") // everybody knows that a script may take its time
		synctest.Wait()
		if got := ping(); got != "+PONG\r\n" {
			t.Error(got)
		}
		close(script.end)
		synctest.Wait()
		tx, err := n.eng.Lock(0)
		if err != nil {
			t.Fatal(err)
		}
		n.health.pings.waiting.Add(maxPings)
		if got := ping(); !strings.HasPrefix(got, "-RCBUSY") {
			t.Error(got)
		}
		n.health.pings.waiting.Add(-maxPings)
		var w resp.Writer
		n.health.ping(false, &w)
		if string(w.Buf) != "+PONG\r\n" {
			t.Errorf("a ping that does not ask for data waits: %q", w.Buf)
		}
		tx.Unlock()
	})
}

// stuckScript holds its slot until end is closed.
type stuckScript struct {
	exec.Scripts
	end chan struct{}
}

func (stuckScript) Compile([]byte) {}

func (s stuckScript) Run(r *exec.Script) {
	<-s.end
	r.W.Null()
}
