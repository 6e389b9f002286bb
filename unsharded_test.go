package ringcache

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

func awaitNil(t *testing.T, what string, check func() error) {
	t.Helper()

	if err := proc.Poll(t.Context(), time.Minute, func(context.Context) error { return check() }); err != nil {
		t.Fatalf("want %s: %v", what, err)
	}
}

func hasInfo(n *Node, lines ...string) error {
	info := n.Info()
	for _, line := range lines {
		if !strings.Contains(info, line+"\r\n") {
			return fmt.Errorf("INFO lacks %s", line)
		}
	}

	return nil
}

func TestEmbeddedUnshardedNodesShareTheirKeysThroughAFailover(t *testing.T) {
	ctx := t.Context()
	o := Options{Addr: "127.0.0.1:0", MaxMemory: 16 << 20, Placement: "unsharded"}
	primary := open(t, o)
	o.Seeds = []string{primary.Addr()}
	replica := open(t, o)
	awaitNil(t, "a complete replica", func() error {
		return errors.Join(primary.Replicated(), hasInfo(primary, "connected_slaves:1"), hasInfo(replica, "role:slave"))
	})

	sdk, err := client.Open(ctx, client.Options{Node: replica, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer sdk.Close()

	var keys []string
	for i := range 90 {
		keys = append(keys, fmt.Sprint("key", i))
		set := []func(context.Context, string, []byte, time.Duration) error{primary.Set, replica.Set, sdk.Set}[i%3]
		awaitNil(t, "a key to be stored", func() error { return set(ctx, keys[i], []byte(keys[i]), time.Hour) })
	}

	wantAll := func(who string, mget func(context.Context, ...string) ([][]byte, error)) {
		t.Helper()

		var values [][]byte
		awaitNil(t, "an answer of "+who, func() (err error) {
			values, err = mget(ctx, keys...)
			return err
		})
		if got := fmt.Sprintf("%s", values); got != fmt.Sprint(keys) {
			t.Errorf("want %s to read each key's name as its value; got %s", who, got)
		}
	}
	wantAll("the primary", primary.MGet)
	wantAll("the replica", replica.MGet)
	wantAll("the SDK at the replica", sdk.MGet)

	awaitNil(t, "the replica to catch up", func() error { return hasInfo(primary, "ringcache_replica_lag_keys:0") })
	if err := primary.instance.Close(); err != nil {
		t.Fatal(err)
	}
	awaitNil(t, "a takeover", func() error { return hasInfo(replica, "role:master") })

	wantAll("the new primary", replica.MGet)
	wantAll("the SDK at the new primary", sdk.MGet)
	if removed, err := replica.Remove(ctx, keys...); removed != len(keys) {
		t.Errorf("want the new primary to remove %d keys; got %d, error %v", len(keys), removed, err)
	}
}

// namesake is a program's own placement from before there was a built-in one of its name.
type namesake struct{}

func (namesake) Name() string { return "unsharded" }

func (namesake) Place(nodes []SlotNode, t *SlotTable) {
	var owners []uint16
	for i, n := range nodes {
		if n.Weight > 0 {
			owners = append(owners, uint16(i))
		}
	}

	t.Clear()
	for slot := 0; (len(owners) > 0) && (slot < Slots); slot++ {
		t[slot] = owners[slot*len(owners)/Slots]
	}
}

func TestOwnPlacementCalledUnshardedStillShards(t *testing.T) {
	o := Options{Addr: "127.0.0.1:0", MaxMemory: 16 << 20, PlaceSlots: namesake{}}
	first := open(t, o)
	o.Seeds = []string{first.Addr()}
	open(t, o)

	sdk, err := client.Open(t.Context(), client.Options{Seeds: o.Seeds, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer sdk.Close()

	awaitNil(t, "both nodes to own slots", func() error {
		if info := first.ClusterInfo(); !strings.Contains(info, "cluster_size:2\r\n") {
			return errors.New(info)
		}

		return nil
	})
	if _, err := sdk.Do(t.Context(), "SUNION", "a", "b"); !strings.Contains(fmt.Sprint(err), "CROSSSLOT") {
		t.Errorf("want keys to have their own slots, and so CROSSSLOT; got %v", err)
	}

	o.PlaceSlots = nil
	o.Placement = "unsharded"
	builtIn, err := Open(o)
	if err == nil {
		_ = builtIn.Close()
	}
	if !errors.Is(err, ErrMismatch) {
		t.Errorf("want a node with the built-in placement to be refused; got %v", err)
	}
}
