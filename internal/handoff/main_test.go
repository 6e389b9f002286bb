package handoff_test

import (
	"context"
	"testing"

	"github.com/ringcache/ringcache/internal/engine"
	"github.com/ringcache/ringcache/internal/errs"
	"github.com/ringcache/ringcache/internal/handoff"
	"github.com/ringcache/ringcache/internal/resp"
	"github.com/ringcache/ringcache/internal/transfer"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	handoff.RealSlots = func(e *engine.Engine) handoff.Slots {
		return transfer.New(transfer.Options{Engine: e, Send: func(context.Context, handoff.Peer, bool, [][]byte) (resp.Value, error) {
			return resp.Value{}, errs.ErrUnavailable
		}})
	}
	goleak.VerifyTestMain(m)
}
