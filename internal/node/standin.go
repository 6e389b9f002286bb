package node

import (
	"context"
	"log/slog"

	"github.com/ringcache/ringcache/internal/protocol/command"
)

// StandIn is what a configuration in Redis's words says beyond the settings. Only the server reads
// such a configuration, so none of this is a public option.
type StandIn struct {
	// SnapshotDir says that the data directory is the default one, or was meant for Redis's snapshots. Even on a tmpfs it
	// then has room for the data only, and not for all of max-memory.
	SnapshotDir bool
	// DirIsDefault says that nobody has asked for that directory, so that no fault of it may keep the node from starting.
	DirIsDefault bool
	// AwaitDir is set for a single node whose directory another server still has. It returns true once this
	// process has locked the directory. When ctx ends it makes a last attempt.
	AwaitDir func(ctx context.Context) bool
	// Fill, if set, gives a node without seeds its first keys, before any client is served. Its error ends the start.
	Fill func(ctx context.Context, empty Filling) error
	// Save has the save points that go with it, in Redis's words.
	Save string
	// Params are further answers to CONFIG GET.
	Params map[string]string
	// Disabled are the commands that rename-command has removed.
	Disabled []command.ID
}

// WarnOfNoDir says that a node goes without its default directory. Entries that an earlier process has
// left there become outdated from now on.
func WarnOfNoDir(log *slog.Logger, dir string, fault error) {
	log.Warn("the keys will be lost at a stop: set data-dir (in a redis.conf, dir) to keep them, or data-dir off if that is meant", "error", fault,
		"advice", "unless another server uses it, remove "+dir+", or a later start may bring old keys back")
}

// openWithoutDir is the second attempt of a node that has failed to open with its default directory.
// Whether the directory was at fault shows only in whether this one succeeds.
func openWithoutDir(o Options, fault error) (*Node, error) {
	dir := o.DataDir
	o.DataDir = ""

	n, err := openNode(o)
	if err != nil {
		return nil, err
	}

	WarnOfNoDir(n.log, dir, fault)
	return n, nil
}

// savePoints returns the first value of Redis's parameter save, or "" if that does not govern the warm file.
func (n *Node) savePoints() string {
	if !n.o.StandIn.SnapshotDir || n.o.Engine.File == "" {
		return ""
	}

	return n.o.StandIn.Save
}

// savingIsOff reports whether CONFIG SET save "" applies. As in Redis, an order to save overrides it.
func (n *Node) savingIsOff() bool {
	return n.savePoints() != "" && n.introspect.SavePoints() == "" && !n.Staying() && !n.inPlace.begun.Load()
}
