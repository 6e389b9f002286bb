//go:build integration

package compat

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/testkit/binarytest"
)

// entrance is an address at which an application may take an unsharded cluster for one Redis.
type entrance struct {
	name    string
	addr    string
	isProxy bool
}

// These match all that is not compared; the manual names each. A node answers as a member of a cluster. A proxy leaves
// administration to the nodes, and takes no cursor that it cannot have given.
var (
	omittedAtANode  = regexp.MustCompile(`^(SWAPDB|CLUSTER|CONFIG GET cluster-enabled)\b`)
	omittedAtAProxy = regexp.MustCompile(`^(SWAPDB|DEBUG|LATENCY|SLOWLOG|WAIT)\b|^SCAN (-| |$)`)
	// A proxy answers these by itself, so they cannot be part of a node's transaction.
	notQueuedByAProxy = regexp.MustCompile(`^(SELECT|CONFIG|CLUSTER|SUNSUBSCRIBE)\b`)
)

func (e entrance) history(t *testing.T) history {
	h := history{Rand: rand.New(rand.NewPCG(diffSeed(t), 3)), spread: true, omitted: omittedAtANode}
	if e.isProxy {
		h.omitted = omittedAtAProxy
	}

	return h
}

// comparableOf removes from some commands those that are not compared.
func (e entrance) comparableOf(h history, commands [][]string) [][]string {
	queued := false

	return slices.DeleteFunc(commands, func(args []string) bool {
		queued = (args[0] == "MULTI") || (queued && (args[0] != "EXEC") && (args[0] != "DISCARD"))

		return h.omits(args) || (queued && e.isProxy && notQueuedByAProxy.MatchString(args[0]))
	})
}

// startUnsharded runs a primary and its replica as they are installed, since the limits and the built-in proxy come from
// the command line. The built-in proxy is the replica's.
func startUnsharded(t *testing.T) []entrance {
	t.Helper()

	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	freeAddr := func() string {
		addr, err := proc.FreeAddr("127.0.0.1")
		must(err)

		return addr
	}

	// No comparison is about a failover, so a busy machine must not cause one.
	binary := binarytest.Path(t)
	nodes, err := fleet.New(fleet.Options{Binary: binary,
		Args: strings.Fields("--placement unsharded --replicas 1 --max-memory 256mb --timeout 1m --hold-down 1m")})
	must(err)
	t.Cleanup(nodes.Close)

	primary, err := nodes.Add(t.Context())
	must(err)
	builtIn := freeAddr()
	_, err = nodes.Add(t.Context(), "--proxy-addr", builtIn)
	must(err)
	must(nodes.Settle(t.Context()))

	var proxies proc.Group
	t.Cleanup(proxies.Close)
	separate := freeAddr()
	_, err = proxies.Start(t.Context(), proc.Spec{Binary: binary, Addr: separate,
		Args: []string{"proxy", "--addr", separate, "--upstream", primary.Addr, "--timeout", "1m"}})
	must(err)

	return []entrance{{"primary", primary.Addr, false}, {"built-in proxy", builtIn, true}, {"separate proxy", separate, true}}
}

func TestUnshardedClusterAgainstStandaloneRedis(t *testing.T) {
	for _, ours := range startUnsharded(t) {
		theirs := launchRedis(t, "--cluster-enabled", "no")
		compare := func(what string, run func(t *testing.T, h history)) {
			t.Run(ours.name+"/"+what, func(t *testing.T) {
				for _, addr := range []string{theirs, ours.addr} {
					c := talkTo(t, addr)
					c.want("+OK", "FLUSHALL")
					c.want("+OK", "SCRIPT FLUSH")
				}

				run(t, ours.history(t))
			})
		}

		compare("transactions", func(t *testing.T, h history) {
			compareTransactions(t, theirs, ours.addr, h, historyLength(t, 4000))
		})
		for _, proto := range []string{"2", "3"} {
			compare("commands in RESP"+proto, func(t *testing.T, h history) {
				compareHistories(t, theirs, ours.addr, proto, h, historyLength(t, 10_000))
			})
		}
		compare("collections", func(t *testing.T, h history) {
			compareCollections(t, [2]talk{talkTo(t, theirs), talkTo(t, ours.addr)}, h.omitted)
		})
		compare("databases", func(t *testing.T, h history) {
			compareOverDatabases(t, theirs, ours.addr, ours.comparableOf(h, h.overDatabases(historyLength(t, 2000))))
		})
		compare("scripts", func(t *testing.T, _ history) { compareScripts(t, theirs, ours.addr) })
		compare("any keys together", func(t *testing.T, h history) {
			compareCommands(t, theirs, ours.addr, ours.comparableOf(h, commandsOf(singleStory)))
		})
		compare("the limits of a single node", func(t *testing.T, _ history) {
			for _, commands := range largeValues() { // a pipeline of them all would exceed a proxy's buffer-limit
				compareCommands(t, theirs, ours.addr, commands)
			}
		})
	}
}

// largeValues stores a value of a single node's greatest size in each way, and a list above a sharded cluster's limit.
func largeValues() [][][]string {
	value := strings.Repeat("v", 16<<20)
	steps := [][][]string{
		{{"SET", "a", value}},
		{{"GET", "a"}},
		{{"MULTI"}, {"DEL", "a"}, {"SET", "b", value}, {"EXEC"}},
		{{"EVAL", "return redis.call('rename', 'b', 'c')", "0"}, {"STRLEN", "c"}, {"DEL", "c"}},
	}
	for range 70 {
		steps = append(steps, [][]string{{"RPUSH", "list", value[:1<<20]}})
	}

	return steps
}
