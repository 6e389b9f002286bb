package compat

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringcache/ringcache"
)

func TestWhyOnOneNode(t *testing.T) {
	if testing.Short() {
		t.Skip("slow under the race detector")
	}
	c := talkTo(t, standalone(t, ringcache.Options{MaxMemory: 2 << 20, MaxValue: 100_000}).Addr())
	for _, tc := range [][2]string{
		{"DEL k", "has not been written"},
		{"SET k abc", "value of 3 bytes"},
		{"RENAME k {k}2", "deleted or renamed"},
		{"SET k " + strings.Repeat("v", 300_000), "too large"},
		{"SET k v EXAT 60", "expired at"},
		{"SETRANGE k 100000 v", "too large"},
		{"SET k v;FLUSHALL", "FLUSHDB removed the key"},
	} {
		c.want(tc[1], append(strings.Split(tc[0], ";"), "RING WHY k")...)
	}
	c.want("has not been written", "RING WHY other")
	c.want("value of 3 bytes", "SELECT 1", "SET django abc", "SELECT 0", "RING WHY django")
	c.want("deleted or renamed", "SELECT 1", "DEL django", "SELECT 0", "RING WHY django")
	c.want(`keyspace_misses:0\r`, "INFO stats")
	fill := func(prefix string, keys, size int) {
		var lines []string
		for i := range keys {
			lines = append(lines, fmt.Sprint("SETRANGE ", prefix, i, " ", size, " v"))
		}
		c.say(lines...)
	}
	c.want("OK", "CONFIG SET maxmemory-policy allkeys-lru")
	fill("a", 100, 50_000)
	c.want("was evicted", "RING WHY a0")
	fill("b", 3000, 4000)
	c.want("usual cause until then: evicted", "RING WHY a0")
	c.want("OK", "CONFIG SET maxmemory-policy noeviction")
	fill("c", 10, 90_000)
	c.want("no memory", "RING WHY c9")

	c.want("OK", "ACL SETUSER u on nopass %R~r* %W~w* +ring|why", "AUTH u x")
	c.want("cause", "RING WHY r1")
	c.want("NOPERM", "RING WHY w1")
	c.want("NOPERM", "RING WHY k")
}
