package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

const fullValueBytes = 4000

// fullCluster is three processes that evict.
type fullCluster struct {
	t        *testing.T
	addrs    []string
	nodes    []*process
	memoryMB int
	dataDirs string // "": the nodes have none
}

func newFullCluster(t *testing.T, dataDirs bool) *fullCluster {
	base := freePorts(t, 3)
	c := &fullCluster{t: t, addrs: []string{devAddr(base), devAddr(base + 1), devAddr(base + 2)}, memoryMB: 16}
	if os.Getenv("RINGCACHE_LONG") == "1" {
		c.memoryMB = 64
	}
	if dataDirs {
		c.dataDirs = t.TempDir()
	}
	for i := range c.addrs {
		c.nodes = append(c.nodes, c.serve(i))
	}
	c.waitHealthy(0, 3)
	return c
}

func (c *fullCluster) serve(node int) *process {
	args := []string{"serve", "--addr", c.addrs[node], "--seeds", strings.Join(c.addrs, ","), "--max-memory", fmt.Sprint(c.memoryMB, "mb")}

	dir := "off"
	if c.dataDirs != "" {
		dir = filepath.Join(c.dataDirs, strconv.Itoa(node))
	}

	return start(c.t, command(c.t, nil, append(args, "--data-dir", dir)...))
}

func (c *fullCluster) waitHealthy(node, members int) {
	clusterCmd(c.t, c.addrs[node], "wait", "--healthy", "--nodes", strconv.Itoa(members))
}

func (c *fullCluster) restartInTurn() {
	for i, p := range c.nodes {
		p.stop(c.t, syscall.SIGTERM)
		c.nodes[i] = c.serve(i)
		c.waitHealthy(i, 3)
	}
}

func (c *fullCluster) drainOne() {
	c.nodes[2].stop(c.t, syscall.SIGTERM)
	c.waitHealthy(0, 2)
}

// connect returns a new client, which knows the present members.
func (c *fullCluster) connect() *client.Client {
	sdk, err := client.Open(c.t.Context(), client.Options{Seeds: c.addrs[:1], Timeout: callLimit})
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = sdk.Close() })
	return sdk
}

// fill writes half as much again as there is room for.
func (c *fullCluster) fill() (keys []string) {
	sdk, value := c.connect(), make([]byte, fullValueBytes)
	for i := range len(c.nodes) * c.memoryMB << 20 / fullValueBytes * 3 / 2 {
		keys = append(keys, fmt.Sprint("key", i))
	}
	for batch := range slices.Chunk(keys, 200) {
		items := map[string][]byte{}
		for _, key := range batch {
			items[key] = value
		}
		if err := sdk.SetMany(c.t.Context(), items, 0); err != nil {
			c.t.Fatal(err)
		}
	}
	return keys
}

// read returns those of the keys that are there.
func (c *fullCluster) read(keys []string) (found []string) {
	sdk := c.connect()
	for batch := range slices.Chunk(keys, 200) {
		values, err := sdk.MGet(c.t.Context(), batch...)
		if err != nil {
			c.t.Fatal(err)
		}
		for i, value := range values {
			if len(value) == fullValueBytes {
				found = append(found, batch[i])
			}
		}
	}
	return found
}

// A fifth of the keys is read three times, and the rest never. The log has the shares that were kept.
func TestFullNodesLostTheirHotSet(t *testing.T) {
	if testing.Short() {
		t.Skip("short")
	}
	for _, tc := range []struct {
		name     string
		dataDirs bool
		act      func(*fullCluster)
	}{
		{"restart with directories", true, (*fullCluster).restartInTurn},
		{"restart without directories", false, (*fullCluster).restartInTurn},
		{"drain", false, (*fullCluster).drainOne},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := newFullCluster(t, tc.dataDirs)
			written := c.fill()
			var hot []string
			for i := 0; i < len(written); i += 5 {
				hot = append(hot, written[i])
			}
			for range 3 {
				hot = c.read(hot)
			}
			before := int(clusterJSON[controlapi.Status](t, c.addrs[0], "status").Keys)
			if before >= len(written) || len(hot) < before/6 {
				t.Fatalf("the nodes are not full: they have %d of %d keys, and %d hot ones", before, len(written), len(hot))
			}
			tc.act(c)
			hotLeft := len(c.read(hot))
			t.Logf("%d of %d hot keys are left, and %d of all %d", hotLeft, len(hot), len(c.read(written)), before)
			if hotLeft*100 < len(hot)*95 {
				t.Error("want at least 95 % of the hot keys")
			}
		})
	}
}
