// Package fleet owns clusters of real `ringcache serve` processes for drills, replays, benchmarks and
// tests: how a node is started, and when the cluster has settled.
//
// It never looks into a node other than through its port. A Fleet and an Inspector are safe for
// concurrent use.
package fleet

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

const (
	askEvery = 100 * time.Millisecond // questions cost the nodes time
	// settleLimit is for what never happens, not for what a busy machine delays.
	settleLimit = 10 * time.Minute
)

// Options say what the nodes of a fleet have in common.
type Options struct {
	Binary string   // the ringcache program
	Name   string   // of the cluster; "" draws one, so that two fleets never merge
	Args   []string // further flags of serve
	// AskTimeout bounds one question to a node. Default 1 minute.
	AskTimeout time.Duration
	// AskPassword is that of the nodes, if they have one.
	AskPassword string
}

// Fleet is the processes of one cluster. Those that its Group has started count as its nodes, until
// they are ended by Kill or Term.
type Fleet struct {
	proc.Group
	Ask *Inspector
	o   Options
	dir string // has the data directories
}

// New returns a fleet without nodes. Close must follow.
func New(o Options) (*Fleet, error) {
	o.Name = cmp.Or(o.Name, fmt.Sprint("fleet-", rand.Uint64()))
	ask, err := newInspector(cmp.Or(o.AskTimeout, time.Minute), o.AskPassword)
	if err != nil {
		return nil, err
	}

	dir, err := os.MkdirTemp("", "ringcache-fleet-")
	if err != nil {
		ask.Close()
		return nil, err
	}

	return &Fleet{Ask: ask, o: o, dir: dir}, nil
}

// Close kills all processes, waits for them, and removes what they have saved.
func (f *Fleet) Close() {
	f.Group.Close()
	f.Ask.Close()
	_ = os.RemoveAll(f.dir) // what stays is in the temporary directory
}

// Name is that of the cluster.
func (f *Fleet) Name() string { return f.o.Name }

// Addrs returns the addresses of the nodes, oldest first.
func (f *Fleet) Addrs() (addrs []string) {
	for _, p := range f.List() {
		addrs = append(addrs, p.Addr)
	}
	return addrs
}

// Spec describes a node of this fleet to Start, for a caller that has more to say than AddAt takes.
// Its flags come last, so they override those of the fleet.
func (f *Fleet) Spec(addr string, seeds []string, flags ...string) proc.Spec {
	args := []string{"serve", "--addr", addr, "--cluster-name", f.o.Name}
	if len(seeds) > 0 {
		args = append(args, "--seeds", strings.Join(seeds, ","))
	}

	// The default would be in the caller's working directory, and bring the keys of an earlier run.
	dataDir := "RINGCACHE_DATA_DIR=" + filepath.Join(f.dir, url.QueryEscape(addr))

	return proc.Spec{Binary: f.o.Binary, Addr: addr, Env: []string{dataDir}, Args: slices.Concat(args, f.o.Args, flags)}
}

// AddAt starts a node that has all others as its seeds, and returns when its port answers.
func (f *Fleet) AddAt(ctx context.Context, addr string, flags ...string) (*proc.Process, error) {
	return f.Start(ctx, f.Spec(addr, f.Addrs(), flags...))
}

// Add is AddAt for a free port of 127.0.0.1.
func (f *Fleet) Add(ctx context.Context, flags ...string) (*proc.Process, error) {
	addr, err := proc.FreeAddr("127.0.0.1")
	if err != nil {
		return nil, err
	}
	return f.AddAt(ctx, addr, flags...)
}

// Settle waits until the cluster has settled; see Inspector.Settled.
func (f *Fleet) Settle(ctx context.Context) error {
	err := proc.PollEach(ctx, askEvery, settleLimit, func(ctx context.Context) error {
		return f.Ask.Settled(ctx, Nodes{Addrs: f.Addrs()})
	})
	if err != nil {
		return fmt.Errorf("the cluster has not settled: %w", err)
	}
	return nil
}
