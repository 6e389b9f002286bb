package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// pinnedClient uses the keys of one node. It follows no redirect and forgives no error reply, so it
// notices if a slot moves or is unserved. Only a closed connection is opened again.
type pinnedClient struct {
	addr    string
	options respclient.Options
	conn    *respclient.Conn
	keys    []string
	values  map[string]string // as acknowledged
}

func (c *pinnedClient) do(args ...string) (reply resp.Value, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), callLimit)
	defer cancel()

	// The second connection may still be accepted by the process that is stopping.
	for range 3 {
		if c.conn == nil {
			if c.conn, err = respclient.Dial(ctx, c.addr, c.options); err != nil {
				continue
			}
		}
		if reply, err = c.conn.Do(ctx, resp.AppendCommandStrings(nil, args...)); err == nil {
			return reply, reply.Err()
		}
		c.close()
	}
	return reply, err
}

func (c *pinnedClient) close() {
	if c.conn != nil {
		_ = c.conn.Close()
		c.conn = nil
	}
}

// fill stores those of some keys that the node owns.
func (c *pinnedClient) fill(count int) {
	c.values = map[string]string{}
	for i := range count {
		key := fmt.Sprint("key:", i)
		if _, err := c.do("SET", key, "first", "EX", "3600"); err == nil {
			c.keys = append(c.keys, key)
			c.values[key] = "first"
		}
	}
}

func (c *pinnedClient) verify(key string) error {
	reply, err := c.do("GET", key)
	if err != nil || reply.Text() != c.values[key] {
		return fmt.Errorf("%s at %s is %q (%v), want %q", key, c.addr, reply.Text(), err, c.values[key])
	}
	return nil
}

// load reads and overwrites half of the keys until ctx ends, and then reads all.
func (c *pinnedClient) load(ctx context.Context) error {
	for i := 0; await.Sleep(ctx, time.Millisecond); i++ {
		key := c.keys[i%(len(c.keys)/2)]
		if err := c.verify(key); err != nil {
			return err
		}
		c.values[key] = strconv.Itoa(i)
		if _, err := c.do("SET", key, c.values[key]); err != nil {
			return fmt.Errorf("SET %s at %s: %w", key, c.addr, err)
		}
	}

	for _, key := range c.keys {
		if err := c.verify(key); err != nil {
			return err
		}
	}
	return nil
}

func TestRestartInPlaceUnderLoad(t *testing.T) {
	t.Run("plain", func(t *testing.T) { restartUnderLoad(t, respclient.Options{}, nil) })

	t.Run("shared memory, replicas, gossip over TCP", func(t *testing.T) {
		restartUnderLoad(t, respclient.Options{}, nil, "warm-dir: "+warmDirs(t)["memory"], "gossip-tcp: true")
	})

	t.Run("TLS, password, kept copies", func(t *testing.T) {
		a := newAuthority(t)
		cert, key := a.issue("node", false)
		access := accessFlags{tls: true, tlsCA: a.ca, tlsCert: cert, tlsKey: key}
		dial, err := access.dialer()
		if err != nil {
			t.Fatal(err)
		}

		restartUnderLoad(t, respclient.Options{Dialer: dial, Password: "sesame"},
			[]string{"--tls", "--tls-ca", a.ca, "--tls-cert", cert, "--tls-key", key, "--password", "sesame"},
			"tls-ca: "+a.ca, "tls-cert: "+cert, "tls-key: "+key, "password: sesame")
	})
}

func restartUnderLoad(t *testing.T, options respclient.Options, flags []string, settings ...string) {
	const keys = 900
	options.DialTimeout = callLimit
	base := freePorts(t, 3)
	var nodes []*installed
	for i := range 3 {
		nodes = append(nodes, newInstalled(t, base+i, append(settings, "restart-handover: off", "seeds: "+devAddr(base))...).start())
	}
	healthy := append([]string{"wait", "--healthy", "--nodes", "3"}, flags...)
	clusterCmd(t, nodes[0].addr, healthy...)

	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel()
	stored := 0
	for _, n := range nodes {
		c := &pinnedClient{addr: n.addr, options: options}
		c.fill(keys)
		stored += len(c.keys)
		clients.Go(func() { // ends with ctx
			defer c.close()
			if err := c.load(ctx); err != nil {
				t.Error(err)
			}
		})
	}
	if stored != keys {
		t.Fatalf("%d of %d keys were stored", stored, keys)
	}

	output := nodes[0].restart(exitOK, flags...)
	t.Log(output)
	contains(t, output, "[3/3] "+nodes[2].addr+" is back", "3 of 3 members")
	clusterCmd(t, nodes[0].addr, healthy...)

	// A slot that fades would lose its keys only minutes later.
	status := clusterCmd(t, nodes[0].addr, append([]string{"status"}, flags...)...)
	for _, word := range []string{"fad", "lost", "crash", "unexpected"} {
		if strings.Contains(status, word) {
			t.Errorf("the status has %q:\n%s", word, status)
		}
	}
	for _, n := range nodes {
		if n.restarts() != 1 {
			t.Errorf("%s has restarted %d times", n.addr, n.restarts())
		}
	}
}

// The next binary starts only when the other node has answered for all keys.
func TestRestartWithAHandoverKeepsTheSlotsServed(t *testing.T) {
	const keys = 200
	base := freePorts(t, 2)
	stays := newInstalled(t, base).start()
	if text := stays.restart(exitOK, "--check"); strings.Contains(text, "hands its slots") {
		t.Errorf("a lone node: %s", text)
	}

	leaves := newInstalled(t, base+1, "join-steps: 1", "seeds: "+stays.addr).start()
	clusterCmd(t, stays.addr, "wait", "--replicated", "--nodes", "2")
	c := &pinnedClient{addr: leaves.addr}
	c.fill(keys)
	c.close()

	paused := filepath.Join(leaves.dir, "paused")
	leaves.passesCheckThen(fmt.Sprintf("touch %s; while [ -e %[1]s ]; do sleep 0.05; done", paused))
	var output written
	restart := command(t, nil, "cluster", "restart", "--addr", stays.addr, leaves.addr)
	restart.Stdout = &output
	restart.Stderr = &output
	leaves.must(restart.Start())
	leaves.must(proc.Poll(t.Context(), time.Minute, func(context.Context) error {
		_, err := os.Stat(paused)
		return err
	}))

	verifyAt := func(n *installed) {
		c.addr = n.addr
		defer c.close()
		for _, key := range c.keys {
			n.must(c.verify(key))
		}
	}
	verifyAt(stays)
	contains(t, call(t, stays.addr, "SET "+c.keys[0]+" meanwhile"), "OK")
	c.values[c.keys[0]] = "meanwhile"

	leaves.must(os.Remove(paused))
	if err := restart.Wait(); err != nil {
		t.Fatalf("%v: %s", err, output.String())
	}
	contains(t, output.String(), "hands its slots over first", "1 of 2 members")
	verifyAt(leaves)
}
