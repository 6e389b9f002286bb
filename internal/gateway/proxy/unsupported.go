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
			reply := p.tellANode("REFUSED", u.Command, u.Reason, u.Client+" (proxy "+p.Addr()+")")
			if isError(reply) && p.ctx.Err() == nil {
				p.log.Warn("a refused command raises no finding, since no node took the report", "command", u.Command, "error", reply.Text())
			}
		case <-p.ctx.Done():
			return
		}
	}
}

// tellANode sends a subcommand of RING until one node takes it, and returns the last reply. Other servers get none.
func (p *Proxy) tellANode(words ...string) (reply resp.Value) {
	const attempts = 3

	u := p.sides[New]
	if sh := u.shape.Load(); sh == nil || !sh.native {
		return reply
	}

	args := [][]byte{[]byte("RING")}
	for _, word := range words {
		args = append(args, []byte(word))
	}

	// A frozen node would take the report when it wakes, beside the one that has taken it in its place.
	nodes := slices.DeleteFunc(slices.Clone(u.nodes()), func(addr string) bool { return u.breakers.find(addr) != nil })
	reply = errorValue(unavailable(errHung))
	for one := range slices.Chunk(nodes[:min(len(nodes), attempts)], 1) {
		ctx, cancel := context.WithTimeout(p.ctx, p.nodeWait)
		reply = u.ask(ctx, p.own, one, args...)[0]
		cancel()

		if !isError(reply) || p.ctx.Err() != nil {
			break
		}
	}

	return reply
}
