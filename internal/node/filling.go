package node

import (
	"context"
	"fmt"
	"time"

	"github.com/ringcache/ringcache/internal/node/dispatch"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// longestFilling bounds how long clients are held for StandIn.Fill.
const longestFilling = 24 * time.Hour

// Filling is a node that has its slots, and whose clients wait until StandIn.Fill returns.
type Filling struct{ n *Node }

// startFilled starts a node that gets its first keys from the program. If that fails, no key is saved,
// and the clients stay held until the server closes, so that none sees a part of them.
func (r *Instance) startFilled(ctx context.Context) error {
	release := r.srv.HoldClients(longestFilling)

	err := r.n.Start(ctx)
	if err == nil {
		err = r.n.o.StandIn.Fill(ctx, Filling{r.n})
	}
	if err != nil {
		r.n.discardEntries.Store(true)
		_ = r.srv.Close() // the failure above is the one to tell
		return err
	}

	release()

	return nil
}

// Limits says what the node can store.
func (f Filling) Limits() controlapi.Window {
	e := f.n.eng

	return controlapi.Window{MaxKey: e.MaxKey(), MaxValue: e.MaxValue(), MaxCollection: e.MaxCollection(), Databases: f.n.Databases()}
}

// Do executes a command on keys, whatever the users may do.
func (f Filling) Do(ctx context.Context, db dbkey.DB, args ...[]byte) (resp.Value, error) {
	cmd := command.Lookup(args[0])
	pass, err := f.n.EnterFor(ctx, cmd, args)
	if err != nil {
		return resp.Value{}, err
	}

	w := &resp.Writer{Proto: 3}
	if !f.n.runWithoutSession(ctx, pass, dispatch.Call{DB: db, Cmd: cmd, Args: args}, w) {
		return resp.Value{}, fmt.Errorf("%s is no command on keys", args[0])
	}

	return parseReply(w.Buf)
}

// Evicted counts the keys that were removed to make room.
func (f Filling) Evicted() int64 { return f.n.eng.Stats().Evicted }
