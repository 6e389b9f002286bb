package upgrade

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// The archive of a node is a data directory in which a release has left something of everything that it stores:
// the node's ID, pins, a weight, hot-key rules, a cluster link with deletes that it owes, the step
// of a move, and a warm file with plain values, the SDK's envelopes and a memcached item. Beside
// them lie an ACL file that the release has saved, and a payload of DUMP.

const (
	// absentTwinFile says where the stored link leads. The test listens there and says nothing, so
	// that the link stays down.
	absentTwinFile = "twin.addr"
	owedKeys       = 5
	oldCache       = "old.invalid:6379" // only the name of a move
)

func reply(t *testing.T, addr string, args ...string) resp.Value {
	t.Helper()
	v, err := ask(t.Context(), addr, args...)
	must(t, err)
	must(t, v.Err())
	return v
}

// field follows names through maps, and through the first element of lists.
func field(v resp.Value, names ...string) resp.Value {
	for _, name := range names {
		if v.Kind == resp.Array && len(v.Elems) > 0 {
			v = v.Elems[0]
		}
		v, _ = v.Find(name)
	}
	return v
}

// serveStored starts a node on a data directory, with memcached's port.
func serveStored(t *testing.T, binary, dir string) (node *proc.Process, memcached string) {
	memcached = freeAddr(t)
	node = serve(t, binary, freeAddr(t), "--data-dir", dir, "--aclfile", filepath.Join(dir, "users.acl"), "--link-secret", "the secret of the link")
	cluster(t, binary, node.Addr, "wait")
	proxy := freeAddr(t)
	startProxy(t, binary, proxy, "proxy", "--addr", proxy, "--memcached-addr", memcached, "--password", password,
		"--upstream", node.Addr, "--upstream-password", password, "--timeout", "1m")
	return node, memcached
}

// typed runs testdata/recorder/typed with the SDK of a source tree.
func typed(t *testing.T, source, verb, addr string, tagged bool) {
	t.Helper()
	program, err := filepath.Abs("testdata/recorder/typed/main.go")
	must(t, err)
	run(t, nil, "go", "run", "-C", source, "-ldflags=-s", program, verb, addr, password, fmt.Sprint(tagged))
}

// silentTwin listens on a loopback address, and never answers.
func silentTwin(t *testing.T, addr string) (string, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return "", err
	}
	t.Cleanup(func() { l.Close() })
	return l.Addr().String(), nil
}

func recordStored(t *testing.T, r release, dir string) {
	must(t, os.WriteFile(filepath.Join(dir, "users.acl"), nil, 0o600))
	node, memcached := serveStored(t, r.binary, dir)
	addr := node.Addr
	storeCompressed(t, addr) // first, because it fills the node
	fillDataDir(t, r.binary, addr)
	typed(t, r.source, "write", addr, true)
	storeCollections(t, addr, dir)
	_, err := askMemcached(memcached, "set flagged 77 0 2", "hi")
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "counter.dump"), reply(t, addr, "DUMP", "counter").Str, 0o600))
	reply(t, addr, "ACL", "SETUSER", "alice", "on", ">her password", "~app:*", "+@read")
	reply(t, addr, "ACL", "SAVE")
	reply(t, addr, "RING", "HOT", "RULE", "LOAD", "pay:* never\nsku:* ask reads=1000 level=1\n")
	reply(t, addr, "RING", "WINDOW", "STEP", oldCache, "2", "3")

	twin, err := silentTwin(t, freeAddr(t))
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, absentTwinFile), []byte(twin), 0o600))
	reply(t, addr, "RING", "LINK", "ADD", "west", "lock:", twin)
	for i := range owedKeys {
		reply(t, addr, "DEL", fmt.Sprint("owed:", i))
	}
	must(t, node.Term(t.Context(), limit))
}

func TestEverythingStoredOpensWhole(t *testing.T) {
	eachArchive(t, "node", func(t *testing.T, dir string) {
		twin := readText(t, dir, absentTwinFile)
		must(t, proc.Poll(t.Context(), limit, func(context.Context) error {
			_, err := silentTwin(t, twin) // another test may have the port for a moment
			return err
		}))
		id := readText(t, dir, "node.id")
		compressed := hasCompressed(dir)
		node, memcached := serveStored(t, current, dir)
		addr := node.Addr
		checkDataDir(t, addr, id)
		typed(t, moduleRoot(t), "check", addr, hasCollections(dir))

		is := func(what string, got, want any) {
			t.Helper()
			if got != want {
				t.Errorf("%s: got %v, want %v", what, got, want)
			}
		}
		item, err := askMemcached(memcached, "get flagged")
		must(t, err)
		is("the memcached item", item, "VALUE flagged 77 2\r\nhi\r\nEND\r\n")

		is("the saved user's keys", field(reply(t, addr, "ACL", "GETUSER", "alice"), "keys").Text(), "~app:*")
		reply(t, addr, "AUTH", "alice", "her password")

		var rules []string
		for _, rule := range field(reply(t, addr, "RING", "HOTKEYS"), "rules").Elems {
			rules = append(rules, field(rule, "text").Text())
		}
		is("hotkeys.json", strings.Join(rules, "; "), "pay:* never; sku:* ask reads=1000 level=1; * auto")

		step := reply(t, addr, "RING", "WINDOW", "STEP", oldCache)
		is("moves.json", [2]int64{field(step, "step").Int, field(step, "furthest").Int}, [2]int64{2, 3})

		link := reply(t, addr, "RING", "LINK", "STATUS")
		given := slices.Concat([]resp.Value{field(link, "name")}, field(link, "addrs").Elems, field(link, "skip").Elems)
		is("links.json", texts(given), "west "+twin+" lock:")
		is("links.owed", field(link, "total", "owed_keys").Int, int64(owedKeys))

		reply(t, addr, "RESTORE", "restored", "0", readText(t, dir, "counter.dump"))
		is("the payload of DUMP", reply(t, addr, "GET", "restored").Text(), "42")

		if hasCollections(dir) {
			checkCollections(t, addr, dir)
		}
		if compressed {
			checkCompressed(t, addr)
		}
	})
}

func texts(values []resp.Value) string {
	var words []string
	for _, v := range values {
		words = append(words, v.Text())
	}
	return strings.Join(words, " ")
}
