package main

import (
	"fmt"
	"os"
	"slices"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/servers"
)

// ownMemoryMiB has room for every load. The peers have no limit.
const ownMemoryMiB = 256

// compareLoads prints a row for each load and a column for each server.
func (o *options) compareLoads(names []string) error {
	certificate, err := os.MkdirTemp("", "ringcache-pair")
	if err != nil {
		return err
	}
	defer os.RemoveAll(certificate)
	if err := servers.WriteCertificate(certificate); err != nil {
		return err
	}

	title := fmt.Sprintf("%d connections, %d B unless named, %d pairs of %s", o.load.conns, o.load.size, o.pairs, o.block)
	details := report.Table{Title: "CPU time, and its ratios with their 95 % interval; " + title, Head: []string{"load"}}
	summary := report.Table{Name: "loads", Title: "CPU time over the better peer's; " + title, Head: []string{"load"}}

	progress := report.NewProgress(len(names))
	products := slices.Concat([]servers.Product{o.own}, o.peers, o.before)
	results := map[string][]samples{}
	for _, name := range names {
		progress.Step(name)
		l, _ := o.load.named(name) // the flag has checked it
		all, err := o.measure(products, l, certificate)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		results[name] = all

		own := all[0]
		details.Set(name, "requests/s", "%.0f", 1e6/report.Median(own.Elapsed))
		details.Set(name, "µs", "%.2f", report.Median(own.Front))

		overBest := 0.0
		for i := 1; i < len(products); i++ {
			ratio, low, high := median(report.Ratios(own.Front, all[i].Front))
			details.Set(name, "over "+products[i].Name, "%.2f [%.2f, %.2f]", ratio, low, high)
			if i <= len(o.peers) {
				overBest = max(overBest, ratio)
			}
		}
		summary.Set(name, "ratio", "%.2f", overBest)
	}
	progress.End()

	return o.out.Write(report.ThisMachine(), results, &details, &summary)
}

// measure gives a load new servers.
func (o *options) measure(products []servers.Product, l load, certificate string) ([]samples, error) {
	common := servers.Options{Core: o.core}
	if l.tls {
		common.TLS = certificate
	}

	var setups []setup
	for _, p := range products {
		options := common
		if p.Kind == servers.Ring {
			options.MemoryMiB = ownMemoryMiB
			options.Flags = o.ownFlags
		}

		server, err := p.Start(options)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", p.Name, err)
		}
		defer server.Close()
		setups = append(setups, setup{name: p.Name, front: server})
	}

	return o.takeTurns(setups, l, common.Client())
}
