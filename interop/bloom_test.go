package interop

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
)

// Two filters of 25 MB are in use all the time: one by go-zero's cluster client, one through the proxy.
func TestGoZerosBloomFilterHasNoFalseNegative(t *testing.T) {
	if os.Getenv("FRAMEWORKS") == "" {
		t.Skip("go-zero takes a minute to compile; run make frameworks")
	}

	driver := filepath.Join(t.TempDir(), "bloom")
	if out, err := exec.Command("go", "build", "-C", "testdata/frameworks/go", "-o", driver, "./bloom").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	// A node's slots follow from its address, so a first visit shows which keys its join will move.
	flags := []string{"--max-memory", "256mb", "--join-steps", "2"}
	nodes := startCluster(t, 3, flags...)
	owner := nodes.procs[2]
	tag := tagOwnedBy(t, owner.Addr)
	nodes.leave(owner)
	nodes.settled()

	proxy := startProxy(t, freeAddr(t), nodes, "--timeout", "1m")
	direct := startBloom(t, driver, nodes.addrs()[0], "cluster", tag+"direct")
	proxied := startBloom(t, driver, proxy.Addr, "node", tag+"proxied")
	check := func(when string) {
		nodes.settled()
		direct(when)
		proxied(when)
	}
	check("at first")

	flags = append(flags, "--warm-dir", t.TempDir())
	owner = nodes.addAt(owner.Addr, flags...)
	check("after the join")
	if tagOwnedBy(t, owner.Addr) != tag {
		t.Fatal("the join has not moved the filters")
	}

	nodes.leave(owner)
	check("while the owner is down")
	nodes.addAt(owner.Addr, flags...)
	check("after its restart")

	copyByDump(t, proxy.Addr, tag+"direct")
}

func tagOwnedBy(t *testing.T, addr string) string {
	owners, err := slotOwners(addr)
	for i := 0; err == nil && i < slots; i++ {
		if tag := fmt.Sprintf("{%d}", i); owners[slotOf(tag)] == addr {
			return tag
		}
	}

	t.Fatalf("%s has no slot: %v", addr, err)
	return ""
}

// startBloom starts the driver, and returns a function that has it ask for all its items.
func startBloom(t *testing.T, driver, addr, kind, key string) (check func(when string)) {
	cmd := exec.CommandContext(t.Context(), driver, addr, kind, key)
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}

	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })

	answers := bufio.NewScanner(out)
	return func(when string) {
		fmt.Fprintln(in)
		if !answers.Scan() || !strings.HasPrefix(answers.Text(), "OK") {
			t.Fatalf("%s %s: %q", key, when, answers.Text())
		}
		t.Logf("%s %s: %s", key, when, answers.Text())
	}
}

// copyByDump takes a whole bitmap through the proxy, in both directions.
func copyByDump(t *testing.T, proxy, key string) {
	c := redis.NewClient(&redis.Options{Addr: proxy, ReadTimeout: waitLimit})
	defer c.Close()

	payload, err := c.Dump(t.Context(), key).Result()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Restore(t.Context(), "copy", 0, payload).Err(); err != nil {
		t.Fatal(err)
	}

	value, err := c.Get(t.Context(), "copy").Result()
	if len(value) < 24_000_000 || !strings.Contains(payload, value) {
		t.Errorf("the copy has %d other bytes: %v", len(value), err)
	}
}
