//go:build integration

package respclient

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

// startRedisCluster makes a cluster of three nodes without replicas.
func startRedisCluster(t *testing.T) []string {
	t.Helper()
	cli := redistest.Program(t, "redis-cli")
	var addrs []string
	for range 3 {
		addrs = append(addrs, redistest.StartRedis(t, "--cluster-enabled", "yes", "--cluster-config-file", "nodes.conf").Addr)
	}
	args := append([]string{"--cluster", "create"}, addrs...)
	out, err := exec.Command(cli, append(args, "--cluster-replicas", "0", "--cluster-yes")...).CombinedOutput()
	if err != nil {
		t.Fatalf("redis-cli --cluster create: %v\n%s", err, out)
	}
	for _, a := range addrs {
		if !eventually(t, func() bool { return strings.Contains(cli1(t, a, "CLUSTER", "INFO"), "cluster_state:ok") }) {
			t.Fatal("the cluster did not come up")
		}
	}
	return addrs
}

// cli1 runs one command on one node.
func cli1(t *testing.T, addr string, args ...string) string {
	t.Helper()
	c, err := Dial(within(t, time.Minute), addr, Options{Proto: 2})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	v, err := c.Do(within(t, time.Minute), encode(args...))
	if err != nil {
		t.Fatal(err)
	}
	return v.Text()
}

func TestRedisSingle(t *testing.T) {
	addr := redistest.StartRedis(t, "--requirepass", "secret").Addr
	if _, err := Dial(t.Context(), addr, Options{Password: "wrong", DialTimeout: time.Minute}); !errors.Is(err, errs.ErrAuth) {
		t.Errorf("wrong password: %v", err)
	}
	if _, err := Dial(t.Context(), addr, Options{DialTimeout: time.Minute}); !errors.Is(err, errs.ErrAuth) {
		t.Errorf("no password: %v", err)
	}
	for _, proto := range []int{2, 3} {
		r, err := NewRouter(RouterOptions{Seeds: []string{addr}, Timeout: 30 * time.Second,
			Conn: Options{Password: "secret", ClientName: "me", Proto: proto}})
		if err != nil {
			t.Fatal(err)
		}
		if err := r.Refresh(t.Context()); err != nil {
			t.Fatal(err)
		}
		if len(r.Nodes()) != 1 {
			t.Error("a single server is not seen as one")
		}
		wantOK(t, r, "OK", "SET", "k", "v")
		wantOK(t, r, "v", "GET", "k")
		wantOK(t, r, "", "GET", "absent")
		wantOK(t, r, "me", "CLIENT", "GETNAME")
		v, err := r.Do(t.Context(), words("GET", "k", "extra")...)
		if err != nil || v.Err() == nil {
			t.Errorf("wrong arity: %v, %v", v, err)
		}
		r.Close()
	}
}

func TestRedisCluster(t *testing.T) {
	addrs := startRedisCluster(t)
	r, err := NewRouter(RouterOptions{Seeds: addrs[2:], Timeout: 30 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if err := r.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	if len(r.Nodes()) != 3 {
		t.Fatalf("nodes %v", r.Nodes())
	}
	reqs := make([]Request, 1000)
	for i := range reqs {
		k := fmt.Sprint("key:", i)
		reqs[i] = Request{Slot: int(ring.SlotString(k)), Bytes: encode("SET", k, k)}
	}
	for i, res := range r.CallAll(t.Context(), reqs) {
		if res.Err != nil || res.Value.Text() != "OK" {
			t.Fatalf("part %d: %v, %v", i, res.Value, res.Err)
		}
	}
	if s := r.Stats(); s.Moved != 0 {
		t.Errorf("%d redirects with a fresh table", s.Moved)
	}
	moveSlot(t, r, "key:7")
	wantOK(t, r, "key:7", "GET", "key:7")
	wantOK(t, r, "key:7", "GET", "key:7")
	if s := r.Stats(); s.Moved != 1 {
		t.Errorf("%d redirects after one slot moved, want 1", s.Moved)
	}
}

// moveSlot hands the slot of a key to the next node, asking for the key in every
// state of the migration.
func moveSlot(t *testing.T, r *Router, key string) {
	t.Helper()
	slot := strconv.Itoa(int(ring.SlotString(key)))
	from := r.Table().Addr(ring.SlotString(key))
	to := r.Nodes()[0]
	if to == from {
		to = r.Nodes()[1]
	}
	idFrom, idTo := cli1(t, from, "CLUSTER", "MYID"), cli1(t, to, "CLUSTER", "MYID")
	ok := func(addr string, args ...string) {
		t.Helper()
		if got := cli1(t, addr, args...); got != "OK" {
			t.Fatalf("%v at %s: %s", args, addr, got)
		}
	}
	ok(to, "CLUSTER", "SETSLOT", slot, "IMPORTING", idFrom)
	ok(from, "CLUSTER", "SETSLOT", slot, "MIGRATING", idTo)
	wantOK(t, r, key, "GET", key)
	_, port, _ := net.SplitHostPort(to)
	ok(from, "MIGRATE", "127.0.0.1", port, key, "0", "5000")
	asked := r.Stats().Asked
	wantOK(t, r, key, "GET", key)
	if r.Stats().Asked != asked+1 {
		t.Error("a key that moved ahead of its slot was found without ASK")
	}
	ok(to, "CLUSTER", "SETSLOT", slot, "NODE", idTo)
	ok(from, "CLUSTER", "SETSLOT", slot, "NODE", idTo)
}

func TestRedisLargeReply(t *testing.T) {
	addr := redistest.StartRedis(t).Addr
	c, err := Dial(t.Context(), addr, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	big := bytes.Repeat([]byte("x"), 3<<20)
	if v, err := c.Do(within(t, time.Minute), encode("SET", "k", string(big))); err != nil || v.Err() != nil {
		t.Fatal(v, err)
	}
	v, err := c.Do(within(t, time.Minute), encode("GET", "k"))
	if err != nil || !bytes.Equal(v.Str, big) {
		t.Fatalf("%d bytes, %v", len(v.Str), err)
	}
}
