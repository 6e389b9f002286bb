package cli

import (
	"context"
	"sync"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/internal/ops/alert"
	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// graceSource is the node, which knows of its database's trouble.
type graceSource interface {
	InGrace() []controlapi.ProtectRule
	Outages() []controlapi.Outage
}

// sendAlerts serves alert-url until stop is called, so also while the node drains.
func sendAlerts(src alert.Source, grace graceSource, c *config.Config) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	if c.AlertURL != "" {
		o := alert.Options{URL: c.AlertURL, Format: c.AlertFormat, Secret: c.AlertSecret, Language: c.AlertLanguage, Logger: c.Options.Logger}
		o.Live = func() []diagnose.Finding {
			return diagnose.OfOutages(&controlapi.Protection{Rules: grace.InGrace(), Outages: grace.Outages()}, "")
		}
		if ca := authorityOf(c); ca != "" {
			o.Access.Flags = []diagnose.Flag{{Name: "tls-ca", Value: ca}}
		}
		wg.Go(func() { alert.Run(ctx, src, o) }) // ends with ctx
	}
	return func() {
		cancel()
		wg.Wait()
	}
}
