package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// Programs of a Redis Cluster, as Debian installs them.
const (
	redisServer  = "redis-server"
	redisCLI     = "redis-cli"
	redisCommand = 5 * time.Minute // how long one `redis-cli --cluster` may take
	redisSpawns  = 20              // ports tried until a server has both of its own
)

// redisSystem is a Redis Cluster: owners and, with replicas, one or two copies of
// each. Slots are moved as its manual says, by redis-cli --cluster rebalance.
type redisSystem struct {
	*nodeSet
	server string // the executable
}

func newRedis(f *nodeSet) (*redisSystem, error) {
	for _, program := range []string{redisServer, redisCLI} {
		if _, err := exec.LookPath(orValkey(program)); err != nil {
			return nil, fmt.Errorf("target %s needs %s (Debian: apt-get install redis-server redis-tools): %w", TargetRedis, program, err)
		}
	}
	return &redisSystem{nodeSet: f, server: orValkey(redisServer)}, nil
}

// orValkey returns the name of a program of Redis, or that of Valkey's if only that is installed.
func orValkey(program string) string {
	for _, name := range []string{program, strings.Replace(program, "redis", "valkey", 1)} {
		if _, err := exec.LookPath(name); err == nil {
			return name
		}
	}

	return program
}

func (s *redisSystem) start(ctx context.Context, n int) error {
	if err := addNodes(ctx, n*(1+s.o.Replicas), s.spawn); err != nil {
		return err
	}
	args := append([]string{"--cluster", "create"}, s.addrs()...)
	if err := s.cli(ctx, append(args, "--cluster-replicas", strconv.Itoa(s.o.Replicas), "--cluster-yes")...); err != nil {
		return err
	}
	return await(ctx, s.settled)
}

// spawn starts a new server; its bus listens on port + 10000.
func (s *redisSystem) spawn(ctx context.Context) (*node, error) {
	for try := 1; ; try++ {
		at, err := s.place("127.0.0.1")
		if err != nil {
			return nil, err
		}
		if n, err := s.launch(ctx, at); err == nil || ctx.Err() != nil || try == redisSpawns {
			return n, err
		}
	}
}

func (s *redisSystem) launch(ctx context.Context, n node) (*node, error) {
	host, port, _ := net.SplitHostPort(n.addr)
	args := []string{"--port", port, "--bind", host, "--dir", n.dir,
		"--cluster-enabled", "yes", "--cluster-config-file", "nodes.conf", "--cluster-node-timeout", "5000",
		"--cluster-require-full-coverage", "no", "--save", "", "--appendonly", "no", "--daemonize", "no",
		"--maxmemory", s.o.MaxMemory, "--maxmemory-policy", "allkeys-lru"}
	return s.run(ctx, n, s.server, args...)
}

// cli runs redis-cli; what it prints is the error when it fails.
func (s *redisSystem) cli(ctx context.Context, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, redisCommand)
	defer cancel()
	out, err := proc.Output(ctx, orValkey(redisCLI), args...)
	if err != nil {
		return fmt.Errorf("%s %s: %w: %s", redisCLI, strings.Join(args, " "), err, out[max(0, len(out)-2000):])
	}
	return nil
}

// join adds an owner and moves its share of the slots to it.
func (s *redisSystem) join(ctx context.Context) (*node, error) {
	old := s.nodes()[0].addr
	n, err := s.spawn(ctx)
	if err != nil {
		return nil, err
	}
	if err := s.cli(ctx, "--cluster", "add-node", n.addr, old); err != nil {
		return nil, err
	}
	stranger := func(nodes string) string {
		if !strings.Contains(nodes, n.addr+"@") || strings.Contains(nodes, "handshake") {
			return "does not know " + n.addr + " yet"
		}
		return ""
	}
	err = await(ctx, func(ctx context.Context) error { // or the rebalance fails
		return cmp.Or(s.askAll(ctx, unhealthy, "CLUSTER", "INFO"), s.askAll(ctx, stranger, "CLUSTER", "NODES"))
	})
	if err != nil {
		return nil, err
	}
	return n, s.cli(ctx, "--cluster", "rebalance", old, "--cluster-use-empty-masters", "--cluster-pipeline", "100")
}

// leave moves the slots of a node to the others and stops it.
func (s *redisSystem) leave(ctx context.Context, n *node) error {
	id, err := s.ask.Do(ctx, n.listen, "CLUSTER", "MYID")
	if err != nil {
		return err
	}
	other := without(s.nodes(), n)[0].addr
	err = s.cli(ctx, "--cluster", "rebalance", other, "--cluster-weight", id.Text()+"=0", "--cluster-pipeline", "100")
	if err == nil {
		err = s.cli(ctx, "--cluster", "del-node", other, id.Text())
	}
	return errors.Join(err, s.nodeSet.leave(ctx, n))
}

func (s *redisSystem) restart(ctx context.Context, n *node) error {
	_, err := s.launch(ctx, *n)
	return err
}

// settled never passes again once an owner without a replica is lost.
func (s *redisSystem) settled(ctx context.Context) error {
	if err := s.askAll(ctx, unhealthy, "CLUSTER", "INFO"); err != nil {
		return err
	}
	want := s.expected()
	want.Spares = true
	return s.ask.Agree(ctx, want)
}

// unhealthy says what is wrong in a reply to CLUSTER INFO.
func unhealthy(reply string) string {
	info := fleet.Fields(reply)
	if state, ok := info["cluster_state"], info["cluster_slots_ok"]; state != "ok" || ok != strconv.Itoa(ring.Slots) {
		return "cluster_state " + state + ", cluster_slots_ok " + ok
	}
	return ""
}
