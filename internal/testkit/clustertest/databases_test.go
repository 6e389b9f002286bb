package clustertest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/lua"
)

// sessionAt returns a connection that runs commands, which semicolons separate, and checks the last
// reply. $k stands for a key.
func sessionAt(t *testing.T, s *Sim, name, key string) func(commands, want string) {
	conn, err := respclient.Dial(t.Context(), dataAddr(name), respclient.Options{Dialer: s.Net.Dialer(clientName)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return func(commands, want string) {
		t.Helper()
		var v resp.Value
		for line := range strings.SplitSeq(strings.ReplaceAll(commands, "$k", key), "; ") {
			if v, err = conn.Do(t.Context(), resp.AppendCommandStrings(nil, strings.Fields(line)...)); err != nil {
				t.Fatal(err)
			}
		}
		if got := strings.Join(strings.Fields(render(v)), " "); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", commands, got, want)
		}
	}
}

func TestForwardedCommandKeepsItsDatabase(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		s.Add("a", "a")
		s.Rumours.Deaf(s.ID("a"), true) // so that a keeps serving, and b forwards
		key := keyOf(ownedBy(t, s.Add("b", "a"), "b", nil))
		a, b := sessionAt(t, s, "a", key), sessionAt(t, s, "b", key)
		b("SET $k zero; SELECT 3; SET $k three; MOVE $k 4", ":1")
		a("SELECT 4; GET $k", "three")
		b("GET $k", "nil")
		b("SELECT 0; GET $k", "zero")
	})
}

// Each case uses databases of its own, whose key has not arrived yet.
func TestKeysOfEveryDatabaseComeFromThePreviousOwner(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		s.Change = func(o *node.Options) { o.Scripts = lua.New(nil) }
		m := &move{Sim: s, a: s.Add("a", "a"), b: s.Open("b", atOnce, "a:7001"), slot: slotsOfSecond(t)[0]}
		m.b.Node.Transfer().SetPaused(true)
		a := sessionAt(t, s, "a", keyOf(m.slot))
		for db := range 12 {
			a(fmt.Sprintf("SELECT %d; SET $k %d", db, 10*db), "OK")
		}
		if err := m.b.Node.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		s.Settled(m.slot)
		b := sessionAt(t, s, "b", keyOf(m.slot))
		b("SELECT 1; INCR $k", ":11")
		b("MOVE $k 2", ":0")
		b("COPY $k $k DB 3", ":0")
		b("MULTI; SELECT 4; INCR $k; EXEC", ":41")
		const script = "EVAL redis.call('incr',KEYS[1]);redis.pcall('select',5);return(redis.call('incr',KEYS[1])) 1 $k"
		b(script, ":51")
		b("GET $k", `"42"`)
		b("SELECT 6; FLUSHDB; GET $k", "nil")
		b("SELECT 7; SCAN 0 COUNT 100000 WITHSLOTS", keyOf(m.slot))
		b("SELECT 9; SCAN 0 COUNT 100000 TYPE string WITHSLOTS", keyOf(m.slot))
		b("SELECT 8; DEL $k", ":1")
		m.release(t)
		for db, want := range map[int]string{0: `"0"`, 2: `"20"`, 6: "nil", 8: "nil", 11: `"110"`} {
			b(fmt.Sprintf("SELECT %d; GET $k", db), want)
		}
		b("SWAPDB 0 1", "not allowed in cluster mode")
	})
}

func TestFlushOfOneDatabaseLeavesLaterWritesWithoutCopies(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		s.Change = func(o *node.Options) { o.Replicas, o.JoinSteps = 1, 1 }
		owner := s.Add("a", "a")
		s.Add("b", "a")
		pass(10 * time.Second)
		key := keyOf(ownedBy(t, owner, "a", nil))
		a, b := sessionAt(t, s, "a", key), sessionAt(t, s, "b", key)
		a("SET $k spared; SELECT 1; SET {$k}old v; FLUSHDB; SET $k later; WAIT 1 1000", ":1")
		b("SELECT 1; FLUSHDB", "OK")
		b("READONLY; SELECT 0; GET $k", "spared")
		pass(10 * time.Second)
		s.Kill("a")
		s.Rumours.Bury(s.ID("b"), s.ID("a"))
		pass(5 * time.Second)
		b("SELECT 1; MGET $k {$k}old", `"later" nil`)
	})
}
