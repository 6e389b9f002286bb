package interop

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

var unshardedFlags = []string{"--placement", "unsharded", "--replicas", "2"}

// ownerOfSlot returns the primary, if the cluster is unsharded.
func (f *cluster) ownerOfSlot(slot int) *proc.Process {
	f.t.Helper()

	owners, err := slotOwners(f.procs[0].Addr)
	i := slices.Index(f.addrs(), owners[slot])
	if i < 0 {
		f.t.Fatalf("want a running owner of slot %d; it has %q, error %v", slot, owners[slot], err)
	}

	return f.procs[i]
}

// awaitReplicated waits until the replicas have all that was written.
func (f *cluster) awaitReplicated(primary *proc.Process) {
	f.t.Helper()

	c := redis.NewClient(&redis.Options{Addr: primary.Addr, ReadTimeout: waitLimit})
	defer c.Close()

	f.await(waitLimit, "the replicas", func() error {
		if lag := c.InfoMap(f.t.Context(), "replication").Item("Replication", "ringcache_replica_lag_keys"); lag != "0" {
			return fmt.Errorf("%q keys are on their way", lag)
		}

		return nil
	})
}

func TestClusterClientsWhoseOnlySeedWasThePrimaryFindTheNext(t *testing.T) {
	t.Parallel()
	const keys = 100

	f := startCluster(t, 3, unshardedFlags...)
	primary := f.ownerOfSlot(0)
	seed := &cluster{procs: []*proc.Process{primary}}

	// go-redis has no connection on which a replica could redirect it, and by default reloads its table once a minute.
	reloading := redis.NewClusterClient(&redis.ClusterOptions{Addrs: seed.addrs(), ClusterStateReloadInterval: time.Second})
	defer reloading.Close()
	clients := storesOf(reloading, rueidisClient(t, seed))

	for _, c := range clients {
		for i := range keys {
			if err := c.set(t.Context(), fmt.Sprint(c.name, i), "before"); err != nil {
				t.Fatalf("want %s to store its keys: %v", c.name, err)
			}
		}
	}

	f.awaitReplicated(primary)
	f.kill(primary)
	f.settled()

	for _, c := range clients {
		took := f.await(waitLimit/2, c.name+" to find the new primary", func() error { return c.set(t.Context(), c.name, "after") })
		t.Logf("%s writes again %v after the takeover", c.name, took)

		for i := range keys {
			if value, _, err := c.get(t.Context(), fmt.Sprint(c.name, i)); value != "before" {
				t.Fatalf("want %s to read key %d from the new primary; got %q, error %v", c.name, i, value, err)
			}
		}
	}
}

func TestIORedisAndRedisPyUseAnUnshardedCluster(t *testing.T) {
	t.Parallel()
	const python = "/usr/bin/python3" // which sees the packages of Debian

	module := ioredis(t)
	needs(t, python, "-c", "import redis.cluster")

	f := startCluster(t, 2, unshardedFlags...)
	replica := f.addrs()[1]
	drive(t, "node", "testdata/ioredis.js", module, replica)
	drive(t, python, "testdata/redis_py.py", replica)
}
