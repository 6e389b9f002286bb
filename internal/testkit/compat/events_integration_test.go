//go:build integration

package compat

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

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
