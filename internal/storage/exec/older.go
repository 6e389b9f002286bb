package exec

import (
	"github.com/ringcache/ringcache/internal/protocol/feature"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
)

// A member of a release without databases and collections can take any slot at any time, and would
// lose those entries. So none is created while there is one. What exists already stays readable
// where it is, and is left out of all that is sent to such a member.

// OlderMemberError is the reply to what needs a database other than 0, or a type other than string,
// while the member at addr runs a release that has neither.
func OlderMemberError(addr string) string {
	return replycode.Upgrade + " member " + addr + " runs an earlier release, which holds only strings in database 0; " +
		"upgrade or remove it to use other databases and types"
}

// MayExtend reports whether the command may create an entry that earlier releases cannot hold. If
// not, it has answered.
func (c *Call) MayExtend() bool {
	older := c.Features.Lacking(feature.Collections)
	if older != "" {
		c.W.Error(OlderMemberError(older))
	}
	return older == ""
}
