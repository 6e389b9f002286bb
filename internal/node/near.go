package node

import (
	"bytes"
	"context"
	"errors"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/sdk/nearcache"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

func (n *Node) openNear() {
	if n.router != nil && n.o.NearBytes >= 0 {
		n.near = nearcache.New(nearcache.Options{Router: n.router, Link: n.asMember(), Bytes: n.o.NearBytes,
			Plain: n.o.NearPlain, Log: n.log, ReportLocally: n.reportLocally})
	}
}

// Near returns the cache for hot keys of other nodes, or nil.
func (n *Node) Near() *nearcache.Cache { return n.near }

// getElsewhere is Get for a slot that is not served here. A failing owner is left to call, which
// follows the slot to its next owner.
func (n *Node) getElsewhere(ctx context.Context, key string) ([]byte, error) {
	if n.OwnerAddr(key) == "" {
		return bulk(n.call(ctx, "get", []byte(key)))
	}
	if k := n.near.Find(ctx, key); k != nil && !k.Silent() {
		var res respclient.Result
		switch e, began := k.ReadPlain(ctx); {
		case e == nil:
		case began.IsZero():
			res = e.Result()
		default:
			res = e.Wait(ctx, began)
		}
		if res.Addr != "" && res.Err == nil && res.Value.Err() == nil || errors.Is(res.Err, errs.ErrTimeout) {
			value, err := bulk(res.Value, res.Err)
			return bytes.Clone(value), err
		}
	}
	value, err := bulk(n.call(ctx, "get", []byte(key)))
	n.near.Saw(key, len(value))
	return value, err
}
