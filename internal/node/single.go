package node

import (
	"fmt"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

var errNoPeers = fmt.Errorf("%w: the node that was called runs with single and takes no members; restart it without single to grow it into a cluster", errs.ErrMismatch)

// errWasMember refuses the warm file of a cluster's member: it has a part of the keys, and the
// other members may have changed them.
func (n *Node) errWasMember() error {
	return fmt.Errorf("%w: single: %s has the entries of a member of a cluster with %s; start without single and drain the others first, or remove the file",
		errs.ErrConfig, n.o.Engine.File, n.warm.members[0])
}
