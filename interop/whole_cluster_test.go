package interop

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
)

const sweptKeys = 300

// sweep has a client store sweptKeys, count them by SCAN and by KEYS on the nodes that it knows, and flush those.
type sweep func() (scanned, listed int64, err error)

// Each client lives through a crash and a join. It may take a moment to notice them, but must not go on skipping a node.
func TestScanKeysAndFlushAllSkippedNodes(t *testing.T) {
	t.Parallel()
	const python = "/usr/bin/python3"
	needs(t, python, "-c", "import redis.cluster")
	needs(t, "php", "--ri", "redis")
	module := ioredis(t)

	f := startCluster(t, 3)
	seed := f.addrs()[0]
	clients := map[string]sweep{
		"go-redis":          goRedisSweep(t, &redis.ClusterOptions{Addrs: []string{seed}}),
		"nameless go-redis": goRedisSweep(t, &redis.ClusterOptions{Addrs: []string{seed}, DisableIdentity: true, Protocol: 2, ClusterStateReloadInterval: time.Second}),
		"rueidis":           rueidisSweep(t, seed),
		"redis-py":          scriptSweep(t, python, "testdata/sweep.py", seed),
		"ioredis":           scriptSweep(t, "node", "testdata/sweep.js", module, seed),
		"phpredis":          scriptSweep(t, "php", "testdata/sweep.php", seed),
	}
	check := func(when string) {
		f.settled()
		for name, client := range clients {
			took := f.await(waitLimit/2, name+" "+when, func() error { return f.checkSweep(client) }) // before go-redis reloads by itself
			t.Logf("%s %s: right after %v", name, when, took)
		}
	}

	check("at the start")

	// redis-py 4.3.4 never reloads its table if the first node in it has died: it fails to copy its own options.
	owners, err := slotOwners(seed)
	if err != nil {
		t.Fatal(err)
	}
	victim := f.procs[1]
	if victim.Addr == owners[0] {
		victim = f.procs[2]
	}

	f.kill(victim)
	check("after a crash")
	f.add()
	check("after a join")
}

func (f *cluster) checkSweep(client sweep) error {
	scanned, listed, err := client()

	var left int64
	for _, addr := range f.addrs() {
		node := redis.NewClient(&redis.Options{Addr: addr})
		keys, failure := node.DBSize(f.t.Context()).Result()
		left += keys
		err = errors.Join(err, failure, node.Close())
	}
	if err == nil && (scanned != sweptKeys || listed != sweptKeys || left > 0) {
		err = fmt.Errorf("of %d keys, SCAN finds %d, KEYS %d, and FLUSHALL leaves %d", sweptKeys, scanned, listed, left)
	}

	return err
}

// storeSwept goes on after a failure, as an application does: only the nodes that are left can tell it of a crash.
func storeSwept(set func(key string) error) (err error) {
	for i := range sweptKeys {
		if failure := set(strconv.Itoa(i)); failure != nil {
			err = failure
		}
	}

	return err
}

func goRedisSweep(t *testing.T, o *redis.ClusterOptions) sweep {
	c := redis.NewClusterClient(o)
	t.Cleanup(func() { c.Close() })

	return func() (int64, int64, error) {
		readAndWrite := func(key string) error { // only a read can carry the word of a crash
			return errors.Join(c.Exists(t.Context(), key).Err(), c.Set(t.Context(), key, "v", 0).Err())
		}
		if err := storeSwept(readAndWrite); err != nil {
			return 0, 0, err
		}

		var scanned, listed atomic.Int64
		err := c.ForEachMaster(t.Context(), func(ctx context.Context, node *redis.Client) error {
			scan := node.Scan(ctx, 0, "*", 100).Iterator()
			for range scan.Vals(ctx) {
				scanned.Add(1)
			}
			keys, err := node.Keys(ctx, "*").Result()
			listed.Add(int64(len(keys)))

			return errors.Join(scan.Err(), err, node.FlushAll(ctx).Err())
		})

		return scanned.Load(), listed.Load(), err
	}
}

func rueidisSweep(t *testing.T, seed string) sweep {
	c, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{seed}, DisableCache: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)

	return func() (scanned, listed int64, err error) {
		ctx, cancel := context.WithTimeout(t.Context(), waitLimit/10) // it would repeat a read at a dead node for ever
		defer cancel()
		if err := storeSwept(func(key string) error { return c.Do(ctx, c.B().Set().Key(key).Value("v").Build()).Error() }); err != nil {
			return 0, 0, err
		}

		for _, node := range c.Nodes() {
			scan := rueidis.NewScanner(func(cursor uint64) (rueidis.ScanEntry, error) {
				return node.Do(ctx, node.B().Scan().Cursor(cursor).Count(100).Build()).AsScanEntry()
			})
			for range scan.Iter() {
				scanned++
			}
			keys, failure := node.Do(ctx, node.B().Keys().Pattern("*").Build()).AsStrSlice()
			listed += int64(len(keys))
			err = errors.Join(err, scan.Err(), failure, node.Do(ctx, node.B().Flushall().Build()).Error())
		}

		return scanned, listed, err
	}
}

// scriptSweep starts a script that reads a number of keys from each line, and answers with the two counts or an error.
func scriptSweep(t *testing.T, name string, args ...string) sweep {
	ctx, cancel := context.WithTimeout(t.Context(), 5*waitLimit)
	t.Cleanup(cancel)

	script := exec.CommandContext(ctx, name, args...)
	script.Stderr = os.Stderr
	in, inErr := script.StdinPipe()
	out, outErr := script.StdoutPipe()
	if err := errors.Join(inErr, outErr, script.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = script.Wait() }) // the end of the test has killed it
	answers := bufio.NewScanner(out)

	return func() (scanned, listed int64, err error) {
		fmt.Fprintln(in, sweptKeys)
		if !answers.Scan() {
			t.Fatalf("%s has ended", args[0])
		}
		if _, err := fmt.Sscan(answers.Text(), &scanned, &listed); err != nil {
			return 0, 0, errors.New(answers.Text())
		}

		return scanned, listed, nil
	}
}
