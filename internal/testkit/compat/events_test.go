package compat

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

// events returns the messages that a subscriber has got so far.
func (c talk) events() (all []string) {
	for m := c.say("PING"); strings.Contains(m, "message"); m = c.next() {
		all = append(all, m)
	}
	return all
}

// Every command publishes the same keyspace events as in Redis, in the same order.
func TestKeyspaceEventsAgainstRedis(t *testing.T) {
	lines := strings.Split("SET @ 1,SET @ v EX 900,SET @ 2 NX,SET @ 3 XX KEEPTTL,SET @ 4 GET,SETNX @ 5,SETEX @ 900 6,MSET @ 1 @ 2,"+
		"MSETNX @ 1 @ 2,GETSET @ 7,GETDEL @,GETEX @ EX 900,GETEX @ PERSIST,GETEX @ PXAT 1,APPEND @ 1,SETRANGE @ 1 2,INCR @,DECRBY @ 2,"+
		"INCRBYFLOAT @ 1.5,SETBIT @ 9 1,BITFIELD @ SET u8 0 49,BITOP OR @ @,DEL @ @,UNLINK @,RENAME @ @,RENAMENX @ @,COPY @ @,"+
		"COPY @ @ REPLACE,EXPIRE @ 900,EXPIRE @ 900 NX,EXPIRE @ -1,PERSIST @,GET @,MGET @ @,STRLEN @,EXISTS @,TTL @,TYPE @,TOUCH @,"+
		"GETRANGE @ 0 1,GETBIT @ 1,BITCOUNT @,OBJECT IDLETIME @", ",")
	if redistest.Later() { // for a deadline in the past, Valkey publishes "expired" in place of "del"
		lines = slices.DeleteFunc(lines, func(line string) bool { return line == "GETEX @ PXAT 1" || line == "EXPIRE @ -1" })
	}
	var do, hear [2]talk
	for i, addr := range []string{startRedis(t), standalone(t, ringcache.Options{}).Addr()} {
		do[i], hear[i] = talkTo(t, addr), talkTo(t, addr)
		hear[i].say("PSUBSCRIBE *")
	}
	r := rand.New(rand.NewPCG(diffSeed(t), 1))
	for _, flags := range []string{"KEA", "Eg$nm", "K$", "gE", "A"} {
		config := []string{"CONFIG SET notify-keyspace-events " + flags, "CONFIG GET notify-keyspace-events"}
		do[1].want(do[0].say(config...), config...)
		for i := range 6 * len(lines) {
			line := lines[i*(1+i/len(lines))%len(lines)]
			for strings.Contains(line, "@") {
				line = strings.Replace(line, "@", fmt.Sprint("{k}", r.IntN(5)), 1)
			}
			do[0].say(line)
			do[1].say(line)
			if want, got := hear[0].events(), hear[1].events(); !slices.Equal(want, got) {
				t.Errorf("%s with %s\n redis:      %s\n ring-cache: %s", line, flags, want, got)
			}
		}
	}
}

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
