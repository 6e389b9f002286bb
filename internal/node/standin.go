package node

import (
	"context"

	"github.com/ringcache/ringcache/internal/protocol/command"
)

// StandIn is what a configuration in Redis's words says beyond the settings. Only the server reads
// such a configuration, so none of this is a public option.
type StandIn struct {
	// SnapshotDir says that the data directory was meant for Redis's snapshots. Even on a tmpfs it
	// then has room for the data only, and not for all of max-memory.
	SnapshotDir bool
	// Params are further answers to CONFIG GET.
	Params map[string]string
	// Disabled are the commands that rename-command has removed.
	Disabled []command.ID
}

type standInKey struct{}

// WithStandIn returns a context that gives ringcache.OpenContext the Options.StandIn.
func WithStandIn(ctx context.Context, s StandIn) context.Context {
	return context.WithValue(ctx, standInKey{}, s)
}
