package compat

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringcache/ringcache"
)

func TestSessionShowsAndResetsItsDatabase(t *testing.T) {
	addr := single(t, ringcache.Options{Databases: 64}).Addr()
	c, monitor := talkTo(t, addr), talkTo(t, addr)
	c.want(" db=63 ", "SELECT 63", "SELECT 64", "CLIENT INFO")
	monitor.want(" db=63 ", "CLIENT LIST")
	monitor.say("MONITOR")
	c.say("EVAL redis.call('select',2);redis.call('set','k',1) 0", "GET k")
	for _, want := range []string{"[63 127.", "[2 lua]", "[2 lua]", "[63 127."} {
		if got := monitor.next(); !strings.Contains(got, want) {
			t.Errorf("MONITOR shows %s, want %s", got, want)
		}
	}
	c.want(`"k"`, "SELECT 2", "RANDOMKEY")
	c.want(" db=0 ", "RESET", "CLIENT INFO")
	c.want("(nil)", "RANDOMKEY")
	c.want(`"64"`, "CONFIG GET databases")
}

func TestUserReachesOnlyTheDatabasesOfTheRules(t *testing.T) {
	c := talkTo(t, single(t, ringcache.Options{Users: []string{"u on nopass ~* +@all db=1,2"}}).Addr())
	c.want("access database 0", "SET k 0", "AUTH u x", "GET k")
	c.want("OK", "MULTI", "SELECT 1", "SET k 1", "EXEC")
	for _, line := range []string{"SELECT 0", "MOVE k 0", "COPY k k DB 0 REPLACE", "SWAPDB 1 0", "FLUSHALL", "EVAL redis.call('select',0) 0",
		"EVAL redis.call('select',2);redis.call('move','k',3) 0"} {
		c.want("access database", line)
	}
	c.want(":1", "MOVE k 2")
	c.want(`"database"`, "ACL LOG 1")
	c.want(`"0"`, "FLUSHDB", "RESET", "GET k")
}

func TestScriptIsUndoneInEveryDatabase(t *testing.T) {
	c := talkTo(t, single(t, ringcache.Options{MaxMemory: 4 << 20, Policy: "noeviction"}).Addr())
	script := "EVAL redis.call('move','k',1);redis.call('select',1);redis.call('copy','k','c','db',2);redis.call('select',3);"
	for i := range 30 {
		script += fmt.Sprintf("redis.call('setrange','k%d',200000,'v');", i)
	}
	c.want("OOM", "SET k old", script+" 0")
	c.want(`"old"`, "GET k")
	if info := c.say("INFO keyspace"); strings.Count(info, "keys=") != 1 {
		t.Errorf("other databases have keys: %s", info)
	}
}

func TestTrackingClientHearsOfChangesInItsDatabase(t *testing.T) {
	addr := single(t, ringcache.Options{}).Addr()
	reader, writer := talkTo(t, addr), talkTo(t, addr)
	reader.say("HELLO 3", "SELECT 5", "CLIENT TRACKING ON")
	for _, lines := range [][]string{{"SET k 1", "MOVE k 5"}, {"SELECT 5", "FLUSHDB"}, {"SWAPDB 5 6"}} {
		reader.say("GET k")
		writer.say(lines...)
		if got := reader.next(); !strings.Contains(got, "invalidate") {
			t.Errorf("after %q: %s", lines, got)
		}
	}
}
