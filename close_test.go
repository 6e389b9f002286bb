package ringcache

import (
	"fmt"
	"os"
	"sync"
	"testing"
	"time"
)

const closeKeys = 2000

// filledCluster returns nodes that share closeKeys keys.
func filledCluster(t *testing.T, size int, o Options) []*Node {
	t.Helper()

	o.Addr = "127.0.0.1:0"
	o.MaxMemory = 16 << 20

	var nodes []*Node
	for range size {
		n := open(t, o)
		awaitNil(t, "the join to end", n.Ready)
		nodes = append(nodes, n)
		o.Seeds = []string{nodes[0].Addr()}
	}

	for i := range closeKeys {
		awaitNil(t, "a key to be stored", func() error { return nodes[0].Set(t.Context(), fmt.Sprint("key", i), []byte("value"), time.Hour) })
	}

	return nodes
}

func TestCloseHandsTheKeysOver(t *testing.T) {
	t.Chdir(t.TempDir())
	nodes := filledCluster(t, 3, Options{})

	for _, n := range nodes[1:] {
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
	}

	for i := range closeKeys {
		if _, err := nodes[0].Get(t.Context(), fmt.Sprint("key", i)); err != nil {
			t.Fatalf("want key%d at the node that stays, got %v", i, err)
		}
	}

	if err := nodes[0].Close(); err != nil {
		t.Errorf("want the last node to close without an error, got %v", err)
	}
	if files, _ := os.ReadDir("."); len(files) > 0 {
		t.Errorf("want embedded nodes to write no file unasked, got %v", files)
	}
}

func TestAllNodesMayCloseAtOnce(t *testing.T) {
	var closing sync.WaitGroup
	for i, n := range filledCluster(t, 3, Options{}) {
		closing.Go(func() {
			if err := n.Close(); err != nil {
				t.Errorf("want node %d to close without an error, got %v", i, err)
			}
		})
	}

	closing.Wait()
}

func TestCloseSucceedsJustAfterTheOtherNodeHasCrashed(t *testing.T) {
	nodes := filledCluster(t, 2, Options{})
	if err := nodes[0].instance.Close(); err != nil {
		t.Fatal(err)
	}

	if err := nodes[1].Close(); err != nil {
		t.Errorf("want the survivor to close without an error, got %v", err)
	}
}
