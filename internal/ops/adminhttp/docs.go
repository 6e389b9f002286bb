package adminhttp

import (
	"fmt"
	"strings"

	"github.com/ringcache/ringcache/internal/ops/info"
	"github.com/ringcache/ringcache/stats"
)

const docsHead = `# Metrics

<!-- Written by make docs from internal/ops/info and internal/ops/adminhttp; a test keeps it current. -->

    ringcache serve --admin 127.0.0.1:8500

` + "`/metrics`" + ` is for Prometheus, ` + "`/healthz`" + ` answers 200 while the process runs, ` + "`/readyz`" + ` 200 while the
node serves and 503, with the reason, while it starts, joins, drains or stops.
` + "`--admin-pprof`" + ` adds ` + "`/debug/pprof`" + `. Only [the console](../operate/monitoring.md) has a login, so the listener
binds to loopback unless the address has a host, and logs a warning if other machines
can reach it. It serves 64 connections and two scrapes at a time. The cost of a scrape
does not depend on the number of keys or clients.

    scrape_configs:
      - job_name: ringcache
        static_configs:
          - targets: [127.0.0.1:8500]

The values are the same as in INFO and CLUSTER INFO. A program that embeds a node gets
them as a struct from ` + "`Node.Stats()`" + `. A scrape also has the
metrics of the Go runtime and of the process (` + "`go_*`, `process_*`" + `).

Rollouts should wait for ` + "`/readyz?refilled`" + `, which a new process passes once it has all its slots
and their keys. With ` + "`&pause=60s`" + ` appended, it passes that much later if it has taken keys over.
` + "`&rollout=150s`" + ` shortens that pause to the node's share of this time, less 6 s for its replacement.

## ring-cache's own metrics
`

const docsAliases = `
## Names of redis_exporter

A node also exports the names that redis_exporter uses, so the grafana.com dashboards 763
and 11835 work unchanged; a test evaluates all their expressions. Their variables
(` + "`instance`, `namespace`, `pod`" + `) are target labels that Prometheus adds.

There are no metrics about the exporter itself, single keys, modules, Sentinel, Redis
replicas, the expiry cycle, the event loop, single threads or interpreter memory. Things that
a node never does (forks, append-only files, Redis replication) and the mean TTL are 0.

`

// Markdown is docs/reference/metrics.md.
func Markdown() string {
	s := new(stats.Node)
	fieldOf := map[string]string{}
	for _, f := range info.All(s) {
		fieldOf[f.Metric], fieldOf[f.Exporter] = "`"+f.Name+"` ", "`"+f.Name+"` "
	}
	own := docsHead + "\n| metric | kind | of INFO | what |\n|---|---|---|---|\n"
	aliases := docsAliases + "| metric | kind | of INFO |\n|---|---|---|\n"
	for _, f := range append(health(true, true), families(s)...) {
		name, kind := f.name, "gauge"
		if len(f.labels) > 0 {
			name += "{" + strings.Join(f.labels, ",") + "}"
		}
		if f.kind == counter {
			kind = "counter"
		}
		row := fmt.Sprintf("| `%s` | %s | %s|", name, kind, fieldOf[f.name])
		if strings.HasPrefix(name, "redis_") {
			aliases += row + "\n"
		} else {
			own += row + " " + f.help + " |\n"
		}
	}
	return own + aliases
}
