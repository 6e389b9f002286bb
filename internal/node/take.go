package node

import (
	"context"
	"fmt"

	"github.com/ringcache/ringcache/internal/errs"
	"github.com/ringcache/ringcache/internal/handoff"
	"github.com/ringcache/ringcache/internal/link"
	"github.com/ringcache/ringcache/internal/resp"
)

// takes reaches previous owners.
type takes struct {
	n *Node
	// Links of their own: a request that waits for its key must stand neither
	// behind a RELEASE nor behind a batch.
	single, many *link.Peers
}

func (t *takes) open(o link.Options) (err error) {
	if t.single, err = link.NewPeers(o); err == nil {
		t.many, err = link.NewPeers(o)
	}
	return err
}

// dial opens the links to a node, in the background.
func (t *takes) dial(addr string) {
	for _, links := range []*link.Peers{t.single, t.many} {
		t.n.transfer.Background(func(ctx context.Context) {
			ctx, cancel := context.WithTimeout(ctx, link.DefaultDialTimeout)
			defer cancel()
			_, _ = links.Conn(ctx, addr) // who needs the link will see why not
		})
	}
}

func (t *takes) do(ctx context.Context, to handoff.Peer, urgent bool, command []byte) (resp.Value, error) {
	links := t.many
	if urgent {
		links = t.single
	}
	view := t.n.View()
	i, ok := view.Index(to.ID)
	if !ok || links == nil {
		return resp.Value{}, fmt.Errorf("%w: no address of %s", errs.ErrUnavailable, to.ID)
	}
	v, err := links.Do(ctx, view.Member(i).Addr(), command)
	if err != nil {
		if !urgent { // a request waits for a key for milliseconds only: that is no failure
			t.n.failed(ctx, to.ID, err)
		}
		return v, err
	}
	t.n.heard(to.ID)
	return v, nil
}
