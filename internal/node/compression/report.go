package compression

import (
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

var figuresTopic = peer.Topic[peer.None, figures]{Name: "COMPRESS"}

// figures are one member's part of the report.
type figures struct {
	Rules []controlapi.CompressRule `json:"rules"`
	Full  bool                      `json:"full"`
}

func (s *Service) ownFigures() figures {
	f := figures{Full: s.o.Engine.NearlyFull()}
	for _, r := range *s.rules.Load() {
		f.Rules = append(f.Rules, controlapi.CompressRule{Keys: r.String(), Origin: r.origin, User: r.user, Members: 1})
	}

	for _, r := range s.o.Engine.CompressStats().Rules {
		f.Rules = addRow(f.Rules, controlapi.CompressRule{Keys: r.Name, Origin: controlapi.CompressRemoved,
			Dictionaries: r.Dictionaries, Entries: r.Entries, OriginalBytes: r.OriginalBytes, StoredBytes: r.StoredBytes})
	}
	return f
}

// addRow adds a row to the one for the same keys, or appends it.
func addRow(rows []controlapi.CompressRule, r controlapi.CompressRule) []controlapi.CompressRule {
	i := slices.IndexFunc(rows, func(row controlapi.CompressRule) bool { return row.Keys == r.Keys })
	if i < 0 {
		return append(rows, r)
	}

	sum := &rows[i]
	if sum.Members == 0 {
		sum.Origin = r.Origin
		sum.User = r.User
	}
	sum.Members += r.Members
	sum.Dictionaries += r.Dictionaries
	sum.Entries += r.Entries
	sum.OriginalBytes += r.OriginalBytes
	sum.StoredBytes += r.StoredBytes
	return rows
}

func (s *Service) report(user keypattern.Reader) (out controlapi.Compression) {
	var rows []controlapi.CompressRule
	var full *topology.Member
	for _, r := range figuresTopic.AskAll(s.o.Members, s.o.View(), peer.None{}) {
		if r.Err != nil {
			out.Silent = append(out.Silent, r.Member.Addr())
			continue
		}

		out.Members++
		for _, row := range r.Answer.Rules {
			rows = addRow(rows, row)
		}
		if r.Answer.Full {
			full = r.Member
		}
	}

	out.Rules = shownTo(user, rows)
	for _, row := range out.Rules {
		out.SavedBytes += row.OriginalBytes - row.StoredBytes
	}

	if full != nil {
		out.Full = true
		out.Advice = s.adviceOf(full, user)
	}
	return out
}

// shownTo hides a rule's figures from a user who may not read all of its keys. From the change of
// the total they could tell how much a value of their own resembles those of others.
func shownTo(user keypattern.Reader, rows []controlapi.CompressRule) (shown []controlapi.CompressRule) {
	for _, row := range rows {
		p, err := keypattern.Parse(row.Keys)
		if err != nil || !p.VisibleTo(user) {
			continue
		}

		if !p.ReadableBy(user) {
			row = controlapi.CompressRule{Keys: row.Keys, Origin: row.Origin, User: row.User, Members: row.Members, Hidden: true}
		}
		shown = append(shown, row)
	}
	return shown
}
