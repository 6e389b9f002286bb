package compat

import (
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache"
)

func TestEmbeddedWritesPublishKeyspaceEvents(t *testing.T) {
	n := standalone(t, ringcache.Options{KeyspaceEvents: "KA"})
	c := talkTo(t, n.Addr())
	c.say("SUBSCRIBE __keyspace@0__:k")
	if err := n.Set(t.Context(), "k", nil, 300*time.Millisecond); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"set"`, `"expire"`, `"expired"`} {
		if got := c.next(); !strings.Contains(got, want) {
			t.Fatalf("%s, want %s", got, want)
		}
	}
}

func TestRestoreKeepsIdleTimeAndFrequency(t *testing.T) {
	c := talkTo(t, standalone(t, ringcache.Options{}).Addr())
	c.say("SET k v")
	_ = c.send([][]string{{"DUMP", "k"}})
	dump, _ := c.receive()
	_, _ = c.do([]string{"RESTORE", "idle", "0", dump.Text(), "IDLETIME", "500000"})
	_, _ = c.do([]string{"RESTORE", "hot", "0", dump.Text(), "FREQ", "100"})
	c.want(":5000", "OBJECT IDLETIME idle")
	if got := c.say("GET idle", "OBJECT IDLETIME idle"); len(got) > len(":99") {
		t.Errorf("idle for %s seconds after a read", got)
	}
	c.want(":100", "CONFIG SET maxmemory-policy allkeys-lfu", "OBJECT FREQ hot")
}
