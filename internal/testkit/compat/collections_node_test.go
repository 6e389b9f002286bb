package compat

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache"
)

// numbered returns n words, or groups of them, in which %d counts from 0.
func numbered(format string, n int) string {
	var b strings.Builder
	for i := range n {
		b.WriteString(" " + strings.ReplaceAll(format, "%d", fmt.Sprint(i)))
	}
	return b.String()
}

func TestAnEndedScriptLeavesCollectionsAsTheyWere(t *testing.T) {
	c := talkTo(t, single(t, ringcache.Options{}).Addr())
	content := [][]string{{"HGETALL", "h"}, {"HPEXPIRETIME", "h", "FIELDS", "1", "f1"}, {"SMEMBERS", "s"}, {"ZRANGE", "z", "0", "-1", "WITHSCORES"},
		{"LRANGE", "l", "0", "-1"}, {"EXISTS", "new", "moved"}}
	const script = `
		for i = 1, 200 do
			redis.call('hset', 'h', 'n' .. i, i) redis.call('srem', 's', 'm' .. i)
			redis.call('zadd', 'z', -i, 'm' .. i) redis.call('lmove', 'l', 'new', 'left', 'right')
		end
		redis.call('ltrim', 'l', 0, 9) redis.call('zremrangebyrank', 'z', 10, -1)
		redis.call('hexpire', 'h', 100, 'fields', 1, 'f1') redis.call('zunionstore', 'z', 2, 'z', 's')
		redis.call('rename', 'h', 'moved') redis.call('del', 's')
		while true do end`
	for _, n := range []int{5, 1100} {
		c.say("FLUSHALL", "HSET h"+numbered("f%d v", n), "SADD s"+numbered("m%d", n), "ZADD z"+numbered("%d m%d", n), "RPUSH l"+numbered("e%d", n))
		before := pipelined(t, c.RemoteAddr().String(), content)
		if got, _ := c.do([]string{"EVAL", script, "0"}); !strings.Contains(got, "the script was ended") || strings.Contains(got, "undone") {
			t.Fatal(got)
		}
		if after := pipelined(t, c.RemoteAddr().String(), content); !slices.Equal(before, after) {
			t.Errorf("with %d elements:\nbefore %.200s\nafter  %.200s", n, before, after)
		}
	}
}

func TestChangesOfCollectionsReachWatchersAndTrackers(t *testing.T) {
	addr := single(t, ringcache.Options{KeyspaceEvents: "Ehg"}).Addr()
	writer, watcher, tracker, subscriber := talkTo(t, addr), talkTo(t, addr), talkTo(t, addr), talkTo(t, addr)
	tracker.say("HELLO 3", "CLIENT TRACKING ON")
	for _, n := range []int{5, 700} {
		writer.say("DEL h s", "HSET h"+numbered("f%d v", n), "SADD s"+numbered("m%d", n))
		watcher.say("WATCH s")
		writer.say("SADD s m1", "SREM s none")
		watcher.want("[+PONG]", "MULTI", "PING", "EXEC")
		watcher.say("WATCH s")
		writer.say("SADD s new")
		watcher.want("(nil)", "MULTI", "PING", "EXEC")

		tracker.want(`"v"`, "HGET h f1")
		writer.say("HSET h f2 w")
		if got := tracker.next(); !strings.Contains(got, `"invalidate"`) || !strings.Contains(got, `"h"`) {
			t.Errorf("after a write: %s", got)
		}
	}
	subscriber.say("PSUBSCRIBE *")
	writer.say("HSETEX brief PX 200 FIELDS 1 f v")
	for _, event := range []string{"hset", "hexpire", "hexpired", "del"} {
		if got := subscriber.next(); !strings.Contains(got, ":"+event+`"`) {
			t.Errorf("%s, want %s", got, event)
		}
	}
	writer.want(":0", "EXISTS brief")
}

func TestTransactionsOnCollectionsAreNotAppliedInPart(t *testing.T) {
	c := talkTo(t, standalone(t, ringcache.Options{Policy: "noeviction"}).Addr())
	c.want("OK", "CONFIG SET maxmemory 300kb")
	for _, write := range []string{"HSET {t}big", "SADD {t}big", "ZADD {t}big", "RPUSH {t}big"} {
		c.want("-EXECABORT", "MULTI", "SADD {t}first a", write+numbered("%d "+strings.Repeat("v", 60)+"%d", 3000), "EXEC")
	}
	c.want(":0", "DBSIZE")
	c.want("[:1 :1]", "MULTI", "SADD {t}first a", "HSET {t}second f v", "EXEC")
}

func TestAFullNodeHasCollectionsWholeOrNotAtAll(t *testing.T) {
	c := talkTo(t, single(t, ringcache.Options{MaxMemory: 4 << 20, MaxValue: 64 << 10}).Addr())
	const keys = 400
	sizes := []int{20, 600}
	c.want(":900", "SADD tag"+numbered("entry:%d", 900))
	for i := range keys {
		c.want(":1", fmt.Sprint("ZADD z", i, numbered("%d member:with:a:long:name:%d", sizes[i%2])), fmt.Sprint("EXPIRE z", i, " 1000"))
	}
	kept := 0
	for i := range keys {
		if got := c.say(fmt.Sprint("ZCOUNT z", i, " -inf +inf")); got == fmt.Sprint(":", sizes[i%2]) {
			kept++
		} else if got != ":0" {
			t.Errorf("z%d has %s of %d members", i, got, sizes[i%2])
		}
	}
	if kept == 0 || kept == keys {
		t.Errorf("%d of %d keys were kept", kept, keys)
	}
	c.want(":900", "SCARD tag")
}

func TestALargeReplyOfElementsIsAnsweredOnce(t *testing.T) {
	c := talkTo(t, standalone(t, ringcache.Options{BufferLimit: 8 << 20}).Addr())
	value := strings.Repeat("v", 100_000)
	c.want(":30", "RPUSH l"+numbered(value+"%d", 30))
	c.want(value+`29"]`, "LRANGE l 0 -1")
	c.want(`keyspace_hits:1\r`, "INFO stats")
}
