package handoff_test

import (
	"context"
	"runtime/debug"
	"testing"

	"go.uber.org/goleak"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/transfer"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // the models clone a world for each step, and collecting those takes a quarter of their time

	handoff.RealSlots = func(e *engine.Engine) handoff.Slots {
		return transfer.New(transfer.Options{Engine: e, Send: func(context.Context, handoff.Peer, bool, [][]byte, *resp.Space) (resp.Value, error) {
			return resp.Value{}, errs.ErrUnavailable
		}})
	}
	goleak.VerifyTestMain(m)
}
