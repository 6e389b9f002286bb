package respclient

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestBurstOfCallersIsNotBlamedOnTheNode(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		tolerant, starved bool
		reply, took       time.Duration
	}{
		{true, true, 200 * ms, 200 * ms},
		{true, true, 900 * ms, DefaultTimeout + lagMost},
		{true, false, 200 * ms, DefaultTimeout},
		{false, true, 200 * ms, DefaultTimeout},
	} {
		for _, batch := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				cluster := newFakeCluster(t, 1)
				defer cluster.close()
				r, n := cluster.router(nil), cluster.nodes[0]
				defer r.Close()
				learnTable(t, r)
				n.set(func() { n.script = func([]string) *act { return &act{reply: "+OK\r\n", delay: c.reply} } })
				if c.starved {
					r.lag.due = time.Now() // a beat that never gets its turn
				} else {
					r.lag.watch()
				}
				began, q := time.Now(), Request{Tolerant: c.tolerant, Bytes: encode("PING")}
				var res Result
				if batch {
					res = r.CallAll(t.Context(), []Request{q})[0]
				} else {
					res = r.Call(t.Context(), q)
				}
				if took := time.Since(began); took != c.took || (res.Err == nil) != (took == c.reply) {
					t.Errorf("%+v, batch %v: %v after %v", c, batch, res.Err, took)
				}
			})
		}
	}
}

func TestBurstOnAHotKeyIsNotBlamedOnTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := newFakeCluster(t, 1)
		defer cluster.close()
		r := cluster.router(nil)
		defer r.Close()
		began := time.Now()
		r.lag.due = began // a beat that never gets its turn
		r.AwaitShared(t.Context(), nil, lagCrowd, began.Add(DefaultTimeout))
		if took := time.Since(began); took != DefaultTimeout+lagMost || !r.lag.crowded.Load() {
			t.Errorf("waited %v; crowd noticed: %v", took, r.lag.crowded.Load())
		}
	})
}
