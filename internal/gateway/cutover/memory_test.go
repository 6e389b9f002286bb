//go:build integration

package cutover

import (
	"cmp"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/gateway/proxy"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

func (c *caches) restart(configured int) *Plan {
	p := New(configured, 0).Remember([]string{"old:6379"}, slog.New(slog.DiscardHandler))
	p.Sync(c.do)
	return p
}

func TestRestartedProxyForgetsItsStep(t *testing.T) {
	c := newCaches(t)
	resumes := func(configured, want int, then ...int) *Plan {
		t.Helper()
		p := c.restart(configured)
		if s := p.Status(nil); s.Step != want || s.Undecided || s.Unsaved {
			t.Fatalf("configured %d: %+v, want step %d", configured, s, want)
		}
		for _, step := range then {
			if err := cmp.Or(p.SetStep(step), p.Sync(c.do)); err != nil {
				t.Fatal(err)
			}
		}
		return p
	}
	resumes(3, 3)
	resumes(0, 0, 1, 2)
	resumes(0, 2)
	resumes(1, 2)
	resumes(5, 2)
	resumes(3, 3) // forward by the configuration
	resumes(0, 3, 2)
	running := resumes(3, 2)

	c = newCaches(t) // the whole cluster has restarted
	running.memory.checked = time.Time{}
	running.Sync(c.do)
	resumes(3, 2)
	c.play("new: ring window forget => OK")
	resumes(0, 0)
}

func TestProxyStartsWhileTheClusterIsDown(t *testing.T) {
	c := newCaches(t)
	c.before = func(side proxy.Side, _ string) bool { return side == proxy.New }
	c.plans[0], c.plans[1] = c.restart(0), c.restart(4)
	if _, direct := c.plans[0].Route(); direct || c.plans[1].SetStep(1) != nil || c.plans[1].Sync(c.do) == nil {
		t.Errorf("%+v, %+v", c.plans[0].Status(nil), c.plans[1].Status(nil))
	}
	c.play("0: set k v => RCUNAVAILABLE\n1: get k => nil")
	c.before, c.plans[0].memory.failed = nil, time.Now().Add(time.Minute)
	if c.plans[0].Sync(c.do) == nil {
		t.Error("it has not waited for the other proxy to save the step")
	}
	c.plans[0].memory.failed = time.Time{}
	if err := cmp.Or(c.plans[1].Sync(c.do), c.plans[0].Sync(c.do), c.plans[0].Ready()); err != nil || c.plans[0].Status(nil).Step != 1 {
		t.Errorf("%v, %+v", err, c.plans[0].Status(nil))
	}
}

func TestRestartedProxyResumedTheStepFromBeforeAnOutage(t *testing.T) {
	c := newCaches(t)
	running := c.restart(2)
	if err := cmp.Or(running.SetStep(3), running.Sync(c.do)); err != nil {
		t.Fatal(err)
	}
	c.before = func(side proxy.Side, _ string) bool { return side == proxy.New }
	restarted := c.restart(2)
	if err := running.SetStep(2); err != nil {
		t.Fatal(err)
	}
	c.before, restarted.memory.failed = nil, time.Now().Add(time.Minute)
	if restarted.Sync(c.do) == nil {
		t.Errorf("it has not waited for the other proxy: %+v", restarted.Status(nil))
	}
	restarted.memory.failed = time.Time{}
	if err := cmp.Or(running.Sync(c.do), restarted.Sync(c.do)); err != nil || restarted.Status(nil).Step != 2 {
		t.Errorf("%v, %+v", err, restarted.Status(nil))
	}
}

func TestGoingBackStartsCold(t *testing.T) {
	c := newCaches(t)
	c.play("new: set kept 1; set timed 2 exat 4102444800; set deleted 3; set changed 4; set both 5\nold: set both 5")
	c.before = func(side proxy.Side, name string) bool {
		if name == "set" {
			c.before = nil
			c.play("4: del deleted; set changed new")
		}
		return false
	}

	// Redis has its own clock, so the test stretches the probation on its way there.
	onProbation := 0
	stretched := func(side proxy.Side, cmds []proxy.Command) []resp.Value {
		for _, cmd := range cmds {
			for i, arg := range cmd.Args {
				if cmd.Spec.Name == "set" && string(arg) == fmt.Sprint(probation.Milliseconds()) {
					cmd.Args[i] = fmt.Append(nil, time.Hour.Milliseconds())
					onProbation++
				}
			}
		}
		return c.do(side, cmds)
	}

	p, began := c.plans[4], time.Now()
	page, err := p.copyPage(stretched, "0")
	overdue := max(0, time.Since(began)-probation).Milliseconds()
	if onProbation != 5 {
		t.Errorf("%d of 5 copies were stored on probation", onProbation)
	}
	if err != nil || page != (controlapi.CopiedBack{Cursor: "0", Read: 5, Stored: 2}) {
		t.Errorf("%+v, %v", page, err)
	}
	c.play("old: mget kept timed deleted changed; ttl kept => [1 2 nil nil] -1")
	if early := 4102444800_000 - c.talk[proxy.Old]("pexpiretime timed").Int; early < -overdue || early > 10_000 {
		t.Errorf("the copy expires %d ms earlier", early)
	}
	if p.SetStep(3) == nil || p.hold(0) != nil || p.SetStep(3) != nil || p.hold(holdFor) == nil {
		t.Error("the step and the copy do not exclude each other")
	}
}
