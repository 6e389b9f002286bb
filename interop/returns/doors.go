package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/ringcache/ringcache/internal/testkit/machines"
)

const (
	// nodeTimeout is the proxy's default too. The proxy's clients wait longer than its production file says, so that
	// they get its error, which names the node.
	nodeTimeout  = time.Second
	proxyTimeout = 3 * time.Second

	// Calls that wait for a silent node must leave connections for the others. The proxy has one pool for all nodes.
	nodePool  = 32
	proxyPool = 512

	// A sleeper learns the new slot table within a few calls, so it takes many of them to meet a short window.
	sleeperCount = 32

	valueSize = 300

	// Both scripts are the usual ones, but return the holder, so that the judge learns more than yes or no.
	extendScript  = `local v = redis.call('GET', KEYS[1]) if v == ARGV[1] then redis.call('PEXPIRE', KEYS[1], ARGV[2]) end return v`
	releaseScript = `local v = redis.call('GET', KEYS[1]) if v == ARGV[1] then redis.call('DEL', KEYS[1]) end return v`
)

// door is one client of the application. It follows redirects, and never repeats a call. It is safe for concurrent use.
type door struct {
	name   string
	client redis.UniversalClient
	nodes  []string              // their addresses, by machine
	reload func(context.Context) // if not nil, it is called after a failure

	visits sync.RWMutex // each visit holds it for reading, so a writer keeps users away
}

// doors are the ways by which the application reaches the cache.
type doors struct {
	proxy   *door
	cluster *door // it asks for the slot table after each failure

	machines []*door // the proxy on each machine

	// The sleepers are cluster clients of processes that have nothing to do while a machine is away. They still
	// have the old slot table when it comes back, so they ask its node before that has heard from the others.
	sleepers []*door
	asleep   atomic.Bool
}

func openDoors(proxy string, nodes []string) *doors {
	plain := newProxyClient(proxy, nil)
	cluster := newClusterClient(nodes)

	d := &doors{
		proxy:   &door{name: "proxy", client: plain, nodes: nodes},
		cluster: &door{name: "cluster", client: cluster, nodes: nodes, reload: cluster.ReloadState},
	}
	for range sleeperCount {
		d.sleepers = append(d.sleepers, &door{name: "sleeper", client: newClusterClient(nodes), nodes: nodes})
	}

	return d
}

// dialer is go-redis's.
type dialer = func(ctx context.Context, network, addr string) (net.Conn, error)

// openMachine adds the door to the proxy of the next machine, which dial reaches.
func (d *doors) openMachine(dial dialer) *door {
	name := fmt.Sprint("proxy ", len(d.machines)+1)
	entrance := &door{name: name, client: newProxyClient(machines.ProxyAddr, dial), nodes: d.proxy.nodes}
	d.machines = append(d.machines, entrance)

	return entrance
}

func newProxyClient(addr string, dial dialer) *redis.Client {
	return redis.NewClient(&redis.Options{
		Addr:          addr,
		Dialer:        dial,
		Password:      machines.Password,
		MaxRetries:    -1,
		DialerRetries: 1,
		ReadTimeout:   proxyTimeout,
		PoolSize:      proxyPool,
	})
}

func newClusterClient(nodes []string) *redis.ClusterClient {
	client := redis.NewClusterClient(&redis.ClusterOptions{
		Addrs:                  nodes,
		Password:               machines.Password,
		MaxRetries:             -1,
		DialerRetries:          1,
		DialTimeout:            nodeTimeout,
		ReadTimeout:            nodeTimeout,
		PoolTimeout:            nodeTimeout,
		PoolSize:               nodePool,
		DisableRoutingPolicies: true,
	})

	client.OnNewNode(func(node *redis.Client) {
		node.AddHook(nodeHook(slices.Index(nodes, node.Options().Addr)))
	})

	return client
}

// enter picks the door of one visit. The visitor leaves it by visits.RUnlock.
func (d *doors) enter(random *rand.Rand) *door {
	for {
		if one := d.draw(random); one.visits.TryRLock() {
			return one
		}
	}
}

func (d *doors) draw(random *rand.Rand) *door {
	switch n := random.IntN(10); {
	case n < 3:
		return d.machines[random.IntN(len(d.machines))]
	case n < 5:
		return d.proxy
	case n < 8 || d.asleep.Load():
		return d.cluster
	default:
		return d.sleepers[random.IntN(len(d.sleepers))]
	}
}

func (d *doors) close() {
	for _, one := range slices.Concat([]*door{d.proxy, d.cluster}, d.machines, d.sleepers) {
		_ = one.client.Close()
	}
}

// onlyOnce is a command that go-redis does not send again after a failure. Its cluster client has no setting
// for that: MaxRedirects bounds redirects and retries alike.
type onlyOnce struct {
	*redis.Cmd
	node int // the machine to which it went last
}

func (*onlyOnce) NoRetry() bool { return true }

// nodeHook notes in each command that it goes to the machine with this number.
type nodeHook int

func (h nodeHook) note(commands ...redis.Cmder) {
	for _, command := range commands {
		if once, ok := command.(*onlyOnce); ok {
			once.node = int(h)
		}
	}
}

func (h nodeHook) DialHook(next redis.DialHook) redis.DialHook { return next }

func (h nodeHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, command redis.Cmder) error {
		h.note(command)
		return next(ctx, command)
	}
}

func (h nodeHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, commands []redis.Cmder) error {
		h.note(commands...)
		return next(ctx, commands)
	}
}

// send makes a call, and writes its outcome into it.
func (d *door) send(ctx context.Context, key string, c *call) {
	command := &onlyOnce{Cmd: redis.NewCmd(ctx, words(key, c)...), node: unknownNode}
	err := d.client.Process(ctx, command)
	c.door = d.name
	c.node = command.node

	if err == nil || errors.Is(err, redis.Nil) {
		readReply(key, c, command.Val())
		return
	}

	c.failure = err.Error()
	if c.node == unknownNode {
		c.node = slices.IndexFunc(d.nodes, func(addr string) bool { return strings.Contains(c.failure, " "+addr+": ") })
	}
	if d.reload != nil {
		d.reload(ctx)
	}
}

// words returns the command of a call.
func words(key string, c *call) []any {
	if command := hashWords(key, c); command != nil {
		return command
	}

	ttl := c.ttl.Milliseconds()

	switch c.verb {
	case count:
		return []any{"incr", key}
	case read:
		return []any{"get", key}
	case readRenew:
		return []any{"getex", key, "px", ttl}
	case renew:
		return []any{"pexpire", key, ttl}
	case write:
		return []any{"set", key, encode(key, c.value), "px", ttl}
	case change:
		return []any{"set", key, encode(key, c.value), "px", ttl, "xx"}
	case end:
		return []any{"del", key}
	case acquire:
		return []any{"set", key, encode(key, c.value), "px", ttl, "nx"}
	case extend:
		return []any{"eval", extendScript, 1, key, encode(key, c.value), ttl}
	default:
		return []any{"eval", releaseScript, 1, key, encode(key, c.value)}
	}
}

// readReply notes what a reply says about the key as it was before the call.
func readReply(key string, c *call, reply any) {
	if fields, isHash := reply.([]any); isHash {
		reply = joinFields(key, fields)
	}
	if sum, isNumber := reply.(int64); isNumber && (c.verb == count) {
		reply = nil
		if sum != 1 {
			reply = sum - 1
		}
	}

	switch {
	case c.verb == acquire:
		c.found = reply == nil
	case c.verb == renew, c.verb == end:
		c.found = reply == int64(1)
	default:
		c.found = reply != nil
	}

	if c.found && c.verb.tellsValue() {
		c.saw = decode(key, fmt.Sprint(reply))
	}
}

// encode returns a value that belongs to no other key and version.
func encode(key string, v version) string {
	unit := fmt.Sprint(v, " of ", key, ";")
	return strings.Repeat(unit, valueSize/len(unit)+1)
}

func decode(key, value string) version {
	number, _, _ := strings.Cut(value, " ")
	n, err := strconv.ParseInt(number, 10, 32)
	whole := (value == number) && strings.HasPrefix(key, counterPrefix)
	if err != nil || n < 1 || (!whole && (value != encode(key, version(n)))) {
		return garbage
	}

	return version(n)
}
