package top

import (
	"context"
	"slices"

	"github.com/ringcache/ringcache/internal/ops/controlclient"
	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// statusEvery is how many snapshots share one status while it is good. A status makes every
// member try its connections to the others.
const statusEvery = 5

// complete adds the findings that history cannot show. What is not due is as in the last snapshot.
// With an earlier release, or for a user who may not ask, the report stays as it is.
func (s *Snapshot) complete(ctx context.Context, c *controlclient.Client, last *Snapshot, due bool) {
	connection := "--addr " + diagnose.ShellWord(c.Addr())
	s.tls = last.tls
	if s.tls {
		connection += " --tls"
	}
	if !due && !last.troubled {
		s.ofStatus = last.ofStatus
	} else if !s.Sentence.Acute() {
		if status, err := controlclient.Get[controlapi.Status](ctx, c, "STATUS"); err == nil {
			s.ofStatus = diagnose.OfStatus(&status, connection)
		}
	}
	s.troubled = s.Sentence.Acute() || (len(s.ofStatus) > 0 && s.ofStatus[0].Acute())
	if !due {
		s.advice = last.advice
	} else if p, err := controlclient.Get[controlapi.Protection](ctx, c, "PROTECTION"); err == nil {
		s.advice = diagnose.OfProtection(&p, connection)
	}
	s.Sentence, s.Also = diagnose.Agree(s.Sentence, s.Also, slices.Concat(s.ofStatus, s.advice))
}
