//go:build integration

package cutover

import (
	"testing"

	"github.com/ringcache/ringcache/internal/gateway/proxy"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

func TestEveryStepKeepsDatabasesApart(t *testing.T) {
	newCaches(t).play(`
		old: mset k 0 n 0
		old/1: mset k 1 n 10 m 1 c 1 taken 1
		old/2: set taken 2
		new/1: set k stale
		new: set k zero
		1/1: set k one => OK
		new/1: get k => nil
		new: getdel k => zero
		3/1: get k; incr n; del k k => one 11 1
		old: mget k n => [0 0]
		3/1: move m 2; copy c c db 2; move taken 2; exec incr n => 1 1 0 [12]
		old/1: keys * => [c]
		new/2: mget m => [1]
		3/2: get taken; get c => 2 1
		2/2: incr m => 2
		old/2: get m => 2
		new/2: exists m => 0
		3/2: scan 0; swapdb 0 1 => [1 [m]] ERR
		3/2: flushdb; keys * => OK []
		3/1: get n => 12
		3: get k => 0
		old/5: set k 5
		4: flushall => OK
		old/5: dbsize => 0`)
}

func TestChecksAndTheWayBackCoverAllDatabases(t *testing.T) {
	c := newCaches(t)
	c.play(`
		old/3: set left 1
		new: set a 0
		new/2: set b 2
		new/9: set c 9`)
	if got := c.plans[3].check(c.do, 4, true); len(got) != 1 || got[0].Example != `db3:"left"` {
		t.Errorf("before step 4: %+v", got)
	}
	if got := c.plans[2].check(c.do, 1, true); len(got) != 1 || got[0].Count != 3 {
		t.Errorf("before step 1: %+v", got)
	}
	if got := c.plans[0].Status(c.do).IdleKeys; got != 3 {
		t.Errorf("the idle side has %d keys, want 3", got)
	}
	for page := (controlapi.CopiedBack{}); page.Cursor != "0"; {
		var err error
		page, err = c.plans[2].copyPage(c.do, max(page.Cursor, "0"))
		must(t, err)
	}
	c.play(`
		old: get a => 0
		old/2: get b => 2
		old/9: get c => 9`)

	start := c.plans[0]
	start.askWindow(c.do, true)
	for _, seen := range pipeline("swapdb 0 1; eval redis.call('select',1) 0; set k v") {
		start.Observe(proxy.Command{Spec: seen.Spec, Args: seen.Args, DB: 20}, false)
	}
	if got := start.check(c.do, 1, false); len(got) != 3 {
		t.Errorf("before step 1: %+v", got)
	}
}
