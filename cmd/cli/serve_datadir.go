package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/node"
)

const (
	// claimFile is locked by the process that uses a data directory, and holds its address.
	claimFile = "server.lock"
	// predecessorWait is longer than a node's save may stand still.
	predecessorWait = 35 * time.Second
	// lastWait is what a node that stops without its directory gives the holder to begin saving.
	lastWait = time.Second
	// lockPoll is the time between two attempts to get the lock.
	lockPoll = 20 * time.Millisecond
)

// errHolderStays says that a server with the same address has not left the directory. It has a network of its
// own then, as every container has.
var errHolderStays = errors.New("it has the same address, and has not stopped")

// claimSnapshotDir prepares the default data directory, or one that stands for Redis's dir. If nobody has asked for one,
// a fault must not stop the node, which then goes without. The node has to be listening already.
func claimSnapshotDir(ctx context.Context, c *config.Config, o *ringcache.Options) (standIn node.StandIn, release func()) {
	standIn = c.StandIn()
	if !standIn.SnapshotDir {
		return standIn, func() {}
	}

	claim := &dirClaim{dir: o.DataDir, addr: o.Addr + " " + c.UnixSocket}
	err := claim.take(ctx, o.Logger)

	switch {
	case err == nil:
	case errors.Is(err, errHolderStays) && o.Single: // two members must not share the ID in the directory
		o.Logger.Warn("serving without the keys of the other server: once that has stopped, this one discards them and saves its own",
			"dir", o.DataDir, "advice", "to keep the keys, stop the old server before the new one starts")
		standIn.AwaitDir = claim.keepTrying
	case c.DataDirIsDefault(): // otherwise the node finds the same fault
		node.WarnOfNoDir(o.Logger, o.DataDir, adviseOwner(err, o))
		o.DataDir = ""
		claim.release()
	}

	return standIn, claim.release
}

// dirClaim locks a directory for the server at an address. One goroutine at a time may use it.
type dirClaim struct {
	dir, addr string
	lock      *os.File // nil until take has opened it
}

// take locks the directory. A holder with the same address is waited for: it has usually closed its port
// and is saving its entries, and scripts start a Redis as soon as the port is free.
func (c *dirClaim) take(ctx context.Context, log *slog.Logger) (err error) {
	if err := os.MkdirAll(c.dir, 0o755); err != nil {
		return err
	}

	c.lock, err = os.OpenFile(filepath.Join(c.dir, claimFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}

	if lockedByOther(c.lock) && c.holderHasOwnAddress() {
		log.Warn("waiting for another server with the same address to leave the directory", "dir", c.dir,
			"wait", predecessorWait.String(), "advice", "stop it now, and this one starts with its keys")
	}

	if c.await(ctx, predecessorWait) {
		return c.sign()
	}
	if ctx.Err() == nil && c.holderHasOwnAddress() {
		return fmt.Errorf("another server uses %s: %w", c.dir, errHolderStays)
	}

	return fmt.Errorf("another server uses %s", c.dir)
}

// keepTrying is node.StandIn.AwaitDir.
func (c *dirClaim) keepTrying(ctx context.Context) bool {
	for lockedByOther(c.lock) {
		if await.Sleep(ctx, lockPoll) {
			continue
		}

		// If both stop at once, the holder's older keys must not be the ones that stay.
		if !c.await(context.WithoutCancel(ctx), lastWait) {
			return false
		}
	}

	_ = c.sign() // only the next server reads the address, to tell whether it should wait

	return true
}

// await reports whether it got the lock. It gives up on a holder with another address at once, and otherwise
// when the holder has written none of its entries for the given time.
func (c *dirClaim) await(ctx context.Context, patience time.Duration) bool {
	written := c.lastWrite()
	deadline := time.Now().Add(patience)

	for lockedByOther(c.lock) {
		if latest := c.lastWrite(); latest.After(written) {
			written = latest
			deadline = time.Now().Add(patience)
		}

		if !c.holderHasOwnAddress() || time.Now().After(deadline) || !await.Sleep(ctx, lockPoll) {
			return false
		}
	}

	return true
}

// lastWrite returns when a warm file in the directory was last changed; zero if there is none.
func (c *dirClaim) lastWrite() (latest time.Time) {
	files, _ := os.ReadDir(c.dir) // what cannot be read shows no progress
	for _, file := range files {
		if filepath.Ext(file.Name()) != ".arena" {
			continue
		}

		if info, err := file.Info(); err == nil && info.ModTime().After(latest) {
			latest = info.ModTime()
		}
	}

	return latest
}

func (c *dirClaim) holderHasOwnAddress() bool {
	holder, _ := io.ReadAll(io.NewSectionReader(c.lock, 0, int64(len(c.addr))+1)) // unreadable counts as another

	return string(holder) == c.addr
}

// sign writes the address into the locked file.
func (c *dirClaim) sign() error {
	_, err := c.lock.WriteAt([]byte(c.addr), 0)

	return errors.Join(err, c.lock.Truncate(int64(len(c.addr))))
}

// release ends the lock, if this process has it.
func (c *dirClaim) release() {
	_ = c.lock.Close() // only the lock matters; a nil file just returns an error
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
