package interop

import (
	"bufio"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"
)

func TestIORedisRepeatedTimedOutWritesOverNewerOnes(t *testing.T) {
	t.Parallel()
	module := ioredis(t)
	f := startCluster(t, 3, "--cluster-secret", strings.Repeat("ab", 32))
	seed := f.procs[0].Addr
	frozen := f.procs[2]

	// Together their writes take several reads of the node.
	keys := keysAt(t, frozen.Addr, 400)
	old := strings.Repeat("old", 50)
	write := startWriter(t, append([]string{"testdata/late.js", module, seed}, keys...))
	f.await(waitLimit, "the first writes", func() error { return write("first") })

	frozen.Signal(syscall.SIGSTOP)
	defer frozen.Signal(syscall.SIGCONT)
	f.await(waitLimit, "the freeze", func() error {
		if write(old) == nil {
			return errors.New("the writes succeed")
		}
		return nil
	})

	// Both survivors must know. One that is a moment behind would send go-redis to the frozen node, and go-redis
	// keeps such a table for a minute if all its calls go there.
	f.await(2*waitLimit, "the takeover", func() error {
		return errors.Join(hasReplaced(f.procs[0].Addr, frozen.Addr), hasReplaced(f.procs[1].Addr, frozen.Addr))
	})
	other := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{seed}})
	defer other.Close()
	for _, key := range keys {
		f.await(waitLimit, "a newer write", func() error { return other.Set(t.Context(), key, "newer", 0).Err() })
	}

	frozen.Signal(syscall.SIGCONT)
	f.settled()
	for _, key := range keys {
		if value := other.Get(t.Context(), key).Val(); value == old {
			t.Fatalf("%s has the value of a write that had timed out", key)
		}
	}

	f.await(waitLimit, "new writes of ioredis", func() error { return write("newest") })
}

// hasReplaced returns nil if a survivor names an absent node as the owner of no slot.
func hasReplaced(survivor, absent string) error {
	owners, err := slotOwners(survivor)
	if err != nil {
		return err
	}

	for slot, owner := range owners {
		if owner == absent {
			return fmt.Errorf("%s says that %s has slot %d", survivor, absent, slot)
		}
	}

	return nil
}

// keysAt returns keys that a node owns.
func keysAt(t *testing.T, addr string, count int) (keys []string) {
	t.Helper()

	owners, err := slotOwners(addr)
	if err != nil {
		t.Fatal(err)
	}

	for i := 0; len(keys) < count; i++ {
		if key := "late:" + strconv.Itoa(i); owners[slotOf(key)] == addr {
			keys = append(keys, key)
		}
	}

	return keys
}

// startWriter runs late.js, and returns the function that has it write a value.
func startWriter(t *testing.T, args []string) (write func(value string) error) {
	t.Helper()

	node := exec.CommandContext(t.Context(), "node", args...)
	in, inErr := node.StdinPipe()
	out, outErr := node.StdoutPipe()
	if err := errors.Join(inErr, outErr, node.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Wait() }) // the end of the test has killed it

	answers := bufio.NewScanner(out)

	return func(value string) error {
		fmt.Fprintln(in, value)
		if !answers.Scan() {
			t.Fatalf("node has ended: %v", answers.Err())
		}
		if answers.Text() != "0" {
			return fmt.Errorf("%s writes have failed", answers.Text())
		}
		return nil
	}
}
