package proxy

import (
	"context"
	"math/rand/v2"

	"github.com/ringcache/ringcache/internal/protocol/protection"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// outageTries is how many nodes are tried, because whatever has stopped the database may have hit some.
const outageTries = 3

// orderOutage passes RING OUTAGE to one node, which tells the others.
func (p *Proxy) orderOutage(ctx context.Context, j *job) resp.Value {
	args, err := p.outageArgs(j)
	if err != nil {
		return errorValue("ERR " + err.Error())
	}

	u := p.sides[New] // during a move, the old cache has no rules
	sh, err := u.awaitShape(p.started.Add(j.r.call.Deadline))
	if err != nil {
		return errorValue(unavailable(err))
	}
	if !sh.native {
		return errorValue("ERR the upstream is not ring-cache, and so keeps no expired values for an outage")
	}

	reply := errorValue("ERR the proxy knows of no node; try again")
	nodes := u.nodes()
	for _, i := range rand.Perm(len(nodes))[:min(len(nodes), outageTries)] {
		reply = u.ask(ctx, j.r.account, nodes[i:i+1], args...)[0]
		if reply.Err() == nil {
			break
		}
	}

	return reply
}

// outageArgs returns the command for a node. If that sees only the proxy's user, the client's rights
// are checked here, and its name is passed on.
func (p *Proxy) outageArgs(j *job) ([][]byte, error) {
	if p.o.ClientAuth {
		return j.Args, nil
	}

	var words []string
	for _, arg := range j.Args[2:] {
		words = append(words, string(arg))
	}

	order, err := protection.ParseOutageOrder(words)
	if err != nil {
		return nil, err
	}

	session := j.r.c.s
	order.By = order.Author(session.UserName())
	order.Keys, err = order.Keys.Permit(session)

	args := [][]byte{j.Args[0], j.Args[1]}
	for _, word := range order.Words() {
		args = append(args, []byte(word))
	}

	return args, err
}
