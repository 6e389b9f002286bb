package proxy

import (
	"context"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// What the proxy refuses reaches no node, but findings are made there. So the proxy tells one.

// maxUnreported bounds the refusals that wait for that. The server repeats those that go on.
const maxUnreported = 32

// Splits reports whether the proxy runs a command even if its keys are in several slots.
func Splits(cmd *command.Command) bool { return kinds[cmd.ID] == splittable }

// noteNotProxied counts a command that only a node runs.
func noteNotProxied(s server.Client, cmd *command.Command, matters bool) {
	s.(*server.Session).NoteRefusal(cmd.FullName(), event.ReasonProxy, matters)
}

func (p *Proxy) queueUnsupported(u server.Unsupported) {
	select {
	case p.unreported <- u:
	default:
	}
}

// reportUnsupported ends with the proxy.
func (p *Proxy) reportUnsupported() {
	for {
		select {
		case u := <-p.unreported:
			p.tellANode(u)
		case <-p.ctx.Done():
			return
		}
	}
}

func (p *Proxy) tellANode(refused server.Unsupported) {
	const attempts = 3

	u := p.sides[New]
	if sh := u.shape.Load(); sh == nil || !sh.native {
		return
	}

	var reply resp.Value
	nodes := u.nodes()
	client := refused.Client + " (proxy " + p.Addr() + ")"
	for one := range slices.Chunk(nodes[:min(len(nodes), attempts)], 1) {
		ctx, cancel := context.WithTimeout(p.ctx, p.o.Timeout)
		reply = u.ask(ctx, p.own, one, []byte("RING"), []byte("REFUSED"), []byte(refused.Command), []byte(refused.Reason), []byte(client))[0]
		cancel()

		if !isError(reply) || p.ctx.Err() != nil {
			return
		}
	}
	p.log.Warn("a refused command raises no finding, since no node took the report", "command", refused.Command, "error", reply.Text())
}
