package proxy

import (
	"strconv"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
)

// failuresEvery keeps a long outage from filling the nodes' events.
const failuresEvery = 10 * time.Second

// reportFailures tells a node how many requests the cluster has not answered. No node can count those, so the
// console would show no trouble while the application gets errors. It ends with the proxy.
func (p *Proxy) reportFailures() {
	var told uint64

	await.Every(p.ctx, failuresEvery, func() {
		failed := p.errorCodes()[replycode.Unavailable]
		if failed == told {
			return
		}

		// A node that refuses the report, as an earlier release does, would refuse it again.
		if reply := p.tellANode("FAILED", strconv.FormatUint(failed-told, 10), p.Addr()); !isUnavailable(reply) {
			told = failed
		}
	})
}
