package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/cmd/ringcache/internal/config"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/node"
)

const (
	// claimFile is locked by the process that uses a data directory, and holds its address.
	claimFile = "server.lock"
	// predecessorWait is longer than a node may take to save its entries.
	predecessorWait = 35 * time.Second
)

// claimSnapshotDir prepares a data directory that stands for Redis's dir. If nobody has asked for one,
// a fault must not stop the node, which then goes without. The node has to be listening already.
func claimSnapshotDir(ctx context.Context, c *config.Config, o *ringcache.Options) (release func()) {
	if !c.StandIn().SnapshotDir {
		return func() {}
	}

	claim, err := claimDir(ctx, o.DataDir, o.Addr+" "+c.UnixSocket)
	if err == nil {
		return func() { _ = claim.Close() } // only the lock matters
	}

	if c.DataDirIsDefault() { // otherwise the node finds the same fault
		node.WarnOfNoDir(o.Logger, o.DataDir, adviseOwner(err, o))
		o.DataDir = ""
	}
	return func() {}
}

// claimDir locks a directory for the server at an address. A holder with the same address has closed its
// port, so it is saving its entries, and is waited for: scripts start a Redis as soon as the port is free.
func claimDir(ctx context.Context, dir, addr string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(filepath.Join(dir, claimFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, predecessorWait)
	defer cancel()
	for lockedByOther(f) {
		holder, _ := io.ReadAll(io.NewSectionReader(f, 0, int64(len(addr))+1)) // unreadable counts as another
		if string(holder) != addr || !await.Sleep(ctx, 20*time.Millisecond) {
			return nil, errors.Join(fmt.Errorf("another server uses %s", dir), f.Close())
		}
	}

	_, err = f.WriteString(addr)
	if err = errors.Join(err, f.Truncate(int64(len(addr)))); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// adviseOwner adds the cure to an error about a directory that belongs to another user, as a volume does
// that Redis has used before.
func adviseOwner(err error, o *ringcache.Options) error {
	denied, ok := errors.AsType[*fs.PathError](err)
	if !ok || !errors.Is(denied, fs.ErrPermission) || os.Getuid() < 0 {
		return err
	}

	path, _ := filepath.Abs(denied.Path) // these fail only without a working directory
	for _, dir := range []string{o.WarmDir, o.DataDir} {
		full, _ := filepath.Abs(dir)
		if dir != "" && (strings.HasPrefix(path, full) || strings.HasPrefix(full, path)) {
			return fmt.Errorf("%w; user %d cannot write to %s: create that directory and run `chown -R %[2]d:%[4]d` on it, or run as its owner",
				err, os.Getuid(), full, os.Getgid())
		}
	}
	return err
}
