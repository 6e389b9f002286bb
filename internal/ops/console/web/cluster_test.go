package web

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/ops/console"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/testkit/binarytest"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

var binary = flag.String("ringcache", "", "the ringcache program; built if empty")

// cluster is real processes on the loopback interface.
type cluster struct {
	*testing.T
	binary string
	nodes  []*proc.Process
	url    string    // of the first node's console
	whole  time.Time // a time at which all nodes ran
	router *respclient.Router
}

func local(port int) string { return fmt.Sprint("127.0.0.1:", port) }

func startCluster(t *testing.T, size int, flags ...string) *cluster {
	if testing.Short() {
		t.Skip("starts a browser and real nodes")
	}
	c := &cluster{T: t, binary: *binary}
	if c.binary == "" {
		c.binary = binarytest.Path(t)
	}
	base, err := proc.FreePorts("127.0.0.1", 2*size)
	check(t, err)
	nodes, err := fleet.New(fleet.Options{Binary: c.binary, Name: "shop", Args: []string{"--max-memory", "64mb", "--join-steps", "1",
		"--link-secret", "between-the-two-shops", "--commandlog-request-larger-than", "50000", "--hotkey-rules", "pay:* never;sku:* ask reads=200 level=1",
		"--users", "li on >li-pw " + console.Operator + ";chen on >chen-pw " + console.Viewer}})
	check(t, err)
	t.Cleanup(nodes.Close)
	for i := range size {
		p, err := nodes.AddAt(t.Context(), local(base+i), append(flags, "--admin", local(base+size+i))...)
		check(t, err)
		c.nodes = append(c.nodes, p)
	}
	c.url = "http://" + local(base+size) + "/console/"
	check(t, nodes.Settle(t.Context()))
	c.router, err = respclient.NewRouter(respclient.RouterOptions{Conn: respclient.Options{ClientName: "order-svc"}, Seeds: []string{local(base)}, Timeout: 20 * time.Second})
	check(t, err)
	t.Cleanup(func() { c.router.Close() })
	return c
}

func (c *cluster) cli(args ...string) string {
	c.Helper()
	out, err := exec.Command(c.binary, append(args, "--addr", c.nodes[0].Addr)...).CombinedOutput()
	if err != nil {
		c.Fatalf("ringcache %v: %v: %s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// shell runs a command that a page has offered to the user li.
func (c *cluster) shell(command string) {
	c.Helper()
	if out, err := exec.Command("sh", "-c", `ringcache() { RINGCACHE_PASSWORD=li-pw "$0" "$@"; }; `+command, c.binary).CombinedOutput(); err != nil {
		c.Fatalf("%s: %v: %s", command, err, out)
	}
}

// send ignores errors, since faults cause them.
func (c *cluster) send(words ...string) (missed bool) {
	var args [][]byte
	for _, w := range words {
		args = append(args, []byte(w))
	}
	v, err := c.router.Do(c.Context(), args...)
	return err == nil && v.IsNull()
}

func (c *cluster) on(node *proc.Process, words ...string) {
	c.Helper()
	v, err := c.router.DoNode(c.Context(), node.Addr, resp.AppendCommandStrings(nil, words...))
	check(c.T, errors.Join(err, v.Err()))
}

// load calls do so many times a second, without waiting for it, until the test ends.
func (c *cluster) load(rate int, do func()) (stop func()) {
	return proc.Watch(c.Context(), 50*time.Millisecond, func() {
		for range rate / 20 {
			go do()
		}
	})
}

// shop fills the cache and reads from it. One read in twenty misses.
func (c *cluster) shop(items, rate int) {
	value := strings.Repeat("v", 1500)
	var wg sync.WaitGroup
	for first := range 50 {
		wg.Go(func() {
			for i := first; i < items; i += 50 {
				c.send("SET", fmt.Sprint("item:", i), value)
			}
		})
	}
	wg.Wait()
	c.load(rate, func() {
		if i := rand.N(items * 21 / 20); c.send("GET", fmt.Sprint("item:", i)) && i < items {
			c.send("SET", fmt.Sprint("item:", i), value)
		}
	})
}
