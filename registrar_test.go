package ringcache

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"
)

// board is a registry in the process.
type board struct {
	mu     sync.Mutex
	listed map[string]int
}

func (b *board) Seeds(context.Context) (out []string, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for addr, n := range b.listed {
		if n > 0 {
			out = append(out, addr)
		}
	}
	return out, nil
}

func (b *board) change(addr string, by int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.listed[addr] += by
}

func (b *board) Register(ctx context.Context, addr string) error {
	b.change(addr, 1)
	<-ctx.Done()
	b.change(addr, -1)
	return nil
}

// Two nodes know of each other by the board alone; each is off it once it is closed.
func TestRegistrarListsTheNode(t *testing.T) {
	b := &board{listed: map[string]int{}}
	open := func() *Node {
		n, err := Open(Options{Addr: "127.0.0.1:0", Discovery: b, IO: "std", MaxMemory: 16 << 20})
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	first := open()
	defer first.Close()
	waitFor(t, "the first node is not listed", func() bool {
		s, _ := b.Seeds(t.Context())
		return len(s) == 1 && s[0] == first.Addr()
	})
	second := open()
	defer second.Close()
	waitFor(t, "the second node has not found the first", func() bool {
		return strings.Contains(second.ClusterInfo(), "cluster_known_nodes:2") && strings.Contains(first.ClusterInfo(), "cluster_known_nodes:2")
	})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := second.Drain(ctx); err != nil {
		t.Error(err)
	}
	if s, _ := b.Seeds(ctx); len(s) != 1 || s[0] != first.Addr() {
		t.Errorf("after the drain the board has %q", s)
	}
	if err := first.Close(); err != nil {
		t.Error(err)
	}
	if s, _ := b.Seeds(ctx); len(s) != 0 {
		t.Errorf("after the end the board has %q", s)
	}
}

func waitFor(t *testing.T, what string, ok func() bool) {
	t.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	deadline := time.After(time.Minute)
	for !ok() {
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatal(what)
		}
	}
}
