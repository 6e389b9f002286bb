package ringcache

import (
	"context"
	"log/slog"

	"github.com/ringcache/ringcache/internal/acl"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/server"
)

// front is a server as its node sees it.
type front struct {
	*server.Server
	tls *server.TLS // nil without TLS
	log *slog.Logger
}

func (f front) SetMaxClients(n int) int {
	n = server.OpenFiles().Clients(n, f.log)
	f.Server.SetMaxClients(n)
	return n
}

func (f front) certExpiry() int64 {
	if f.tls == nil {
		return 0
	}
	return f.tls.Expiry().Unix()
}

func (f front) Stats() node.FrontStats {
	s := f.Server.Stats()
	return node.FrontStats{Connected: int64(s.Clients), Peers: int64(s.Peers), Waiting: int64(s.Waiting), Total: s.Total, Rejected: s.Rejected, Commands: s.Commands,
		NetIn: s.NetIn, NetOut: s.NetOut, Reads: s.Reads, Writes: s.Writes, RecentInput: s.RecentInput, RecentOutput: s.RecentOutput, OutputLimit: s.OutputLimit,
		DeniedAuth: f.Server.Denials(acl.DeniedAuth), DeniedCommand: f.Server.Denials(acl.DeniedCommand),
		DeniedKey: f.Server.Denials(acl.DeniedKey), DeniedChannel: f.Server.Denials(acl.DeniedChannel),
		BufferBytes: s.BufferBytes, BufferLimit: s.BufferLimit, BufferRefusals: s.BufferRefusals,
		Channels: s.Channels, ShardChannels: s.ShardChannels, Patterns: s.Patterns, Listening: s.Listening,
		CertExpiry: f.certExpiry(), CommandsPerSec: s.CommandsPerSec, NetInPerSec: s.NetInPerSec, NetOutPerSec: s.NetOutPerSec}
}

// seeds joins the fixed seeds with those of the user's Discovery.
type seeds struct {
	fixed []string
	more  Discovery
}

func (s seeds) Seeds(ctx context.Context) ([]string, error) {
	all := append([]string(nil), s.fixed...)
	if s.more == nil {
		return all, nil
	}
	found, err := s.more.Seeds(ctx)
	if len(all) > 0 {
		err = nil // the fixed seeds stand without the others
	}
	return append(all, found...), err
}
