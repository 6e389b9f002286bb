//go:build integration

package compat

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/ringcache/ringcache"
)

// singleStory has what random histories lack. A tilde is a space within an argument.
const singleStory = `FLUSHALL; CONFIG GET cluster-enabled; CLUSTER INFO; CLUSTER SLOTS; SELECT 16; COPY a b DB 16; MSET a 1 b 2 c b
EVAL return~redis.call('get',redis.call('get','c')) 0
EVAL return~redis.call('mget',KEYS[1],'b','x') 1 a
EVAL_RO return~{redis.call('dbsize'),redis.call('scan',0,'match','a','count',100)} 0
EVAL_RO return~redis.call('flushall') 0
EVAL return~redis.call('del',unpack(redis.call('keys','[ab]'))) 0
EVAL return~{redis.call('randomkey'),redis.call('flushdb'),redis.call('incr','n'),redis.call('keys','*')} 0
EVAL #!lua~flags=no-cluster\nreturn~redis.call('get','n') 0
MULTI; SET a 1; DBSIZE; FLUSHALL; SET b 2; KEYS *; RANDOMKEY; SCAN 0; EVAL return~redis.call('rename','b','z') 0; GET z; EXEC
MULTI; CONFIG GET databases; INCR a; CONFIG GET appendonly; PING; CLUSTER NODES; INCR b; WAIT 0 0; EXEC
WATCH a b; WATCH c; EVAL redis.call('set','c',1) 0; MULTI; SET d 1; EXEC
WATCH a b; MULTI; CONFIG GET databases; EXEC; WATCH x b; FLUSHALL; MULTI; EXEC; MULTI; SUNSUBSCRIBE; EXEC; SSUBSCRIBE a b`

func TestSingleAgainstStandaloneRedis(t *testing.T) {
	theirs, ours := launchRedis(t, "--cluster-enabled", "no"), single(t, ringcache.Options{}).Addr()
	random := func() history { return history{Rand: rand.New(rand.NewPCG(diffSeed(t), 3)), spread: true} }
	compareTransactions(t, theirs, ours, random(), historyLength(t, 8000))
	for _, proto := range []string{"2", "3"} {
		compareHistories(t, theirs, ours, proto, random(), historyLength(t, 10_000))
	}
	compareCommands(t, theirs, ours, commandsOf(singleStory))
	for _, addr := range []string{theirs, ours} {
		c := talkTo(t, addr)
		c.want("cluster_enabled:0", "INFO")
		mode := "redis_mode:standalone"
		if addr == theirs {
			mode = "_mode:standalone" // Valkey says server_mode
		}
		c.want(mode, "MULTI", "GET a", "INFO", "EXEC")
		c.want(`"standalone"`, "HELLO 3")
	}
}

// commandsOf reads a story such as singleStory.
func commandsOf(story string) (commands [][]string) {
	for line := range strings.SplitSeq(strings.ReplaceAll(story, "\n", ";"), ";") {
		args := strings.Fields(line)
		for i := range args {
			args[i] = strings.NewReplacer("~", " ", `\n`, "\n").Replace(args[i])
		}
		commands = append(commands, args)
	}

	return commands
}

func compareCommands(t *testing.T, theirs, ours string, commands [][]string) {
	t.Helper()

	want := pipelinedAs(t, judged, theirs, commands)
	got := pipelinedAs(t, judged, ours, commands)
	for i := range commands {
		if got[i] != want[i] {
			t.Errorf("%d %.200q\n redis:      %.300s\n ring-cache: %.300s", i, commands[i], want[i], got[i])
		}
	}
}
