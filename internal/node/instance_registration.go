package node

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// registrar is what ringcache.Registrar adds to a Discovery.
type registrar interface {
	Register(ctx context.Context, addr string) error
}

// The pause before Register is called again doubles from the first to the last.
const (
	registerPause    = time.Second
	registerPauseMax = 30 * time.Second
)

// registration keeps a node listed.
type registration struct {
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// register begins to list addr; nil if d is no Registrar.
func register(d Discovery, addr string, log *slog.Logger) *registration {
	r, ok := d.(registrar)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithCancel(context.Background())
	reg := &registration{cancel: cancel}
	reg.wg.Go(func() { keepListed(ctx, r, addr, log) }) // ends at end
	return reg
}

func keepListed(ctx context.Context, r registrar, addr string, log *slog.Logger) {
	for pause := registerPause; ; pause = min(2*pause, registerPauseMax) {
		began := time.Now()
		err := r.Register(ctx, addr)
		if ctx.Err() != nil {
			return
		}
		if time.Since(began) > registerPauseMax {
			pause = registerPause // it was listed for a while
		}
		log.Warn("this node is not listed in the discovery; members are not affected, nodes that start may not find it",
			"addr", addr, "error", err, "again_in", pause.String())
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
	}
}

// end takes the entry back and waits for that. It may be called more than once, and
// on nil.
func (r *registration) end() {
	if r != nil {
		r.cancel()
		r.wg.Wait()
	}
}
