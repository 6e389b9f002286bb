//go:build integration

package cutover

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/gateway/proxy"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// during plays a script just before the next command of a name on a side.
func (c *caches) during(on proxy.Side, command, script string) {
	c.before = func(side proxy.Side, name string) bool {
		if side == on && name == command {
			c.before = nil
			c.play(script)
		}
		return false
	}
	c.t.Cleanup(func() {
		if c.before != nil {
			c.t.Errorf("there was no %s", command)
		}
	})
}

func TestStep3BeforeTheWindowRestartsCounters(t *testing.T) {
	newCaches(t).play(`
		old: set n 5000; set login u ex 100; set lock first ex 100
		3: incr n; expireat login 4102444800; set lock second nx; get lock => 5001 1 nil first
		new: mget n; get login; expiretime login => [5001] u 4102444800
		old: dbsize => 0`)
}

func TestKeyWrittenAtStep2AfterTheWindowOpenedIsTakenForAbsent(t *testing.T) {
	newCaches(t).play(`
		new: ring window open
		2: set n 41
		3: incr n => 42`)
}

func TestGoingBackTo2EndsLogins(t *testing.T) {
	newCaches(t).play(`
		3: set n 5000; set login u ex 100; set renewed u ex 100; set lock first ex 100; set log a
		2: get login; expireat login 4102444800; getex renewed exat 4102444800; incr n; set lock second nx; append log b => u 1 u 5001 nil 2
		1: get login; expiretime login; expiretime renewed; incr n; get lock; get log => u 4102444800 4102444800 5002 first ab`)
}

func TestChangeCutsALargeValue(t *testing.T) {
	c := newCaches(t)
	large := strings.Repeat("v", 300_000)
	for _, step := range "34" {
		c.play(fmt.Sprintf(`
			old: set k %[2]s
			%[1]c: append k x; setbit k 7 1; setrange k 0 x; setnx k x => RCTOOLARGE RCTOOLARGE RCTOOLARGE RCTOOLARGE
			%[1]c: getdel k; rename k {k}2; exec incr k; set k %[2]s => RCTOOLARGE RCTOOLARGE RCTOOLARGE RCTOOLARGE
			%[1]c: expireat k 4102444800
			old: strlen k; expiretime k => 300000 4102444800
			%[1]c: set k small; append k x => OK RCTOOLARGE
			%[1]c: append k x => 6`, step, large))
		c.play("new: del k")
	}
}

func TestExpireDeletesWhatTheStepDoesNotSee(t *testing.T) {
	c := newCaches(t)
	c.talk[proxy.Old]("xadd h * f v")
	c.play(`
		old: set s v
		4: expireat h 4102444800; getex h persist; set h 1 nx; expireat s 4102444800 => 0 nil WRONGTYPE 0
		old: type h; expiretime h; expiretime s => stream 4102444800 4102444800
		4: pexpire s 0
		new: set only v
		1: expireat only 4102444800 => 0
		new: expiretime only => 4102444800
		2: get s; get only => nil v`)
}

func TestStep4RestartsACounterThatWasNotCopied(t *testing.T) {
	c := newCaches(t)
	c.play("old: mset n 41 deleted 41 late 41\nnew: ring window open")
	c.plans[4] = c.plans[3]
	c.plans[4].check(c.do, 4, false)
	if err := c.plans[4].SetStep(4); err != nil {
		t.Fatal(err)
	}
	c.play("5: del deleted late\n4: incr n; incr deleted => 42 1\nnew: ring window open")
	c.plans[4].askWindow(c.do, true)
	c.play("4: incr late => 1") // the new window knows nothing of the delete
}

func TestReadMissesAKeyOnItsWayAcross(t *testing.T) {
	for _, race := range []struct {
		at                     proxy.Side
		start, overtakes, read string
	}{
		{proxy.Old, "old: set k 41", "3: incr k", "3: mget k {k}x => [42 nil]"},
		{proxy.Old, "old: set k 41", "3: set k 42", "3: exists k => 1"},
		{proxy.New, "new: set k 41", "2: incr k", "2: get k => 42"},
	} {
		c := newCaches(t)
		c.play(race.start)
		c.during(race.at, "pttl", race.overtakes)
		c.play(race.read)
	}
}

func TestReadSeesALaterWriteOfItsPipeline(t *testing.T) {
	newCaches(t).play(`
		old: set a 1
		3: get a; exists b; get b; set a 2; set b 2 => 1 0 nil OK OK`)
}

// A plan without a timeout does not wait, so its answer shows that it would have to.
func TestWritesOnBothSidesMeet(t *testing.T) {
	c := newCaches(t)
	c.play("old: mset n 41 other 1")
	c.during(proxy.Old, "incr", "3: incr other; incr n; incr other => 2 RCUNAVAILABLE 3\n2: incr n => 42")
	c.play("2: incr n => 43\n3: incr n => 44")
}

func TestFlushIsOvertakenByAKeyOnItsWayAcross(t *testing.T) {
	c := newCaches(t)
	c.play("old: set n 41")
	c.during(proxy.Old, "flushall", "3: incr n => RCUNAVAILABLE")
	c.play("3: flushall; get n => OK nil")
}

func TestRequestsAtBothStepsTakeTurns(t *testing.T) {
	c := newCaches(t)
	c.play("old: mset {k}a 0 {k}b 0")
	const clients, each = 4, 15
	counts := make(chan string, clients)
	for i := range clients {
		own, plan := c.connect(), New(2+i%2, time.Minute)
		request := []string{"exec incr {k}a & incr {k}b", "exec incr {k}b & incr {k}a"}[i/2]
		go func() { // ends after its requests
			var replies []resp.Value
			for range each {
				replies = append(replies, plan.Run(own.do, pipeline(request))...)
			}
			counts <- show(replies)
		}()
	}
	var all string
	for range clients {
		all += <-counts
	}
	for n := 1; n <= clients*each; n++ {
		if !strings.Contains(all, fmt.Sprintf("[%d %[1]d]", n)) {
			t.Fatalf("nobody got %d: %s", n, all)
		}
	}
}

func TestLostLatchFailsTheCommand(t *testing.T) {
	c := newCaches(t)
	c.play("old: set n 41")
	lost := false
	replies := New(3, time.Minute).Run(func(side proxy.Side, cmds []proxy.Command) []resp.Value {
		if cmds[0].Spec.Name == "offer" && !lost {
			lost = true
			c.play(fmt.Sprintf("new: ring latch n %s release", cmds[0].Args[2]))
		}
		return c.do(side, cmds)
	}, pipeline("incr n"))
	if got := show(replies); got != "42" || !lost {
		t.Error(got)
	}
}

func TestNodesWithoutLatches(t *testing.T) {
	c := newCaches(t)
	c.play(`
		old: mset n 41 k old
		new: acl setuser default -ring|latch; set there 1
		3: incr n; set k new; incr fresh => RCUNAVAILABLE OK 1
		2: incr there; incr n => RCUNAVAILABLE 42
		3: get there => 1
		new: ring window open
		3: incr n => 43`)
	wantHazards(t, c.plans[2].check(c.do, 3, false), "allow ring|latch")
}
