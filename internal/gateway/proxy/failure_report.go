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

// reportRejections tells the log and a node of refused connections, at once and then at intervals. The
// clients that are connected notice nothing. It ends with the proxy.
func (p *Proxy) reportRejections() {
	var logged, told uint64
	var reported time.Time

	await.Every(p.ctx, tidyEvery, func() {
		st := p.srv.Stats()
		if st.Rejected == told || time.Since(reported) < failuresEvery {
			return
		}
		reported = time.Now()

		if st.Rejected != logged {
			p.log.Warn("connections were refused; if clients leak them, set idle-timeout or send CONFIG SET timeout, otherwise raise the limit",
				"refused", st.Rejected-logged, "clients", st.Connected, "max-clients", p.o.Server.MaxClients,
				"max-clients-per-address", p.o.Server.MaxClientsPerAddress)
			logged = st.Rejected
		}
		if reply := p.tellANode("FAILED", strconv.FormatUint(st.Rejected-told, 10), p.Addr(), "CONNECTIONS"); !isUnavailable(reply) {
			told = st.Rejected
		}
	})
}
