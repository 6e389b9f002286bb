package proxy

import (
	"context"
	"slices"
	"sync"

	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// One server runs nothing of a transaction if it cannot queue one of its commands. A split one would
// learn of that only when the other slots have run. So if a node might refuse what the proxy has queued,
// the nodes queue it first, and discard it.

// alwaysFits is the length of an argument that every node takes, whatever its max-value.
const alwaysFits = 64 << 10

// allowsAll reads the reply to ACL GETUSER.
func allowsAll(user resp.Value) bool {
	return find(user, "commands").Text() == "+@all" && find(user, "keys").Text() == "~*" && find(user, "channels").Text() == "&*"
}

func (c *client) needsRehearsal(sh *shape, cmd *Command) bool {
	if !cmd.abortsWhole {
		return false
	}

	hasLongArgument := func(queued Command) bool {
		return slices.ContainsFunc(queued.Args, func(arg []byte) bool { return len(arg) > alwaysFits })
	}
	doubtful := !sh.allowsAll || c.p.o.ClientAuth || slices.ContainsFunc(cmd.Queued, hasLongArgument)
	return doubtful && sh.sharded() && cmd.crossesSlots()
}

// rehearse returns the error for a transaction that must not run, or "".
func (c *client) rehearse(u *upstream, j *job) (refusal string) {
	b := &batch{r: j.r}
	if refusal := b.cut(j.Queued); refusal != "" {
		return refusal
	}

	byNode := map[string][]Command{}
	for _, p := range b.pieces {
		if p.reply != nil {
			continue
		}

		addr := u.owner(uint16(max(p.slot, 0)))
		byNode[addr] = append(byNode[addr], p.Command)
		if sent := j.Queued[p.of]; sent.Spec != p.Spec { // the user needs the right to both forms of a script
			byNode[addr] = append(byNode[addr], sent)
		}
	}

	ctx, cancel := context.WithTimeout(c.p.ctx, c.p.o.Timeout)
	defer cancel()

	refusals := make(chan string, len(byNode))
	var wg sync.WaitGroup
	for addr, queued := range byNode {
		wg.Go(func() { refusals <- c.rehearseNear(ctx, connKey{u, j.r.account, addr, j.r.proto}, queued) }) // ends with ctx
	}
	wg.Wait()

	for range byNode {
		if refusal := <-refusals; refusal != "" {
			return refusal
		}
	}
	return ""
}

// rehearseNear asks the owner or, if that is away, another node, which looks at rights and sizes before it redirects.
func (c *client) rehearseNear(ctx context.Context, key connKey, queued []Command) (refusal string) {
	var err error

	for _, addr := range slices.Insert(key.u.nodes(), 0, key.addr) {
		key.addr = addr
		err = key.u.breakers.Check(addr)
		if err == nil {
			refusal, err = c.queueAndDiscard(ctx, key, queued)
		}
		if err == nil {
			return refusal
		}
		if ctx.Err() != nil {
			key.u.breakers.Overdue(addr)
			break
		}
	}
	return replycode.Unavailable + " " + err.Error() + "; nothing of the transaction was executed"
}

func (c *client) queueAndDiscard(ctx context.Context, key connKey, queued []Command) (refusal string, err error) {
	const aborted = "EXECABORT Transaction discarded because of: "

	x, err := c.p.dedicated.get(ctx, key)
	if err != nil {
		return "", err
	}
	defer c.p.dedicated.put(x)

	// MULTI goes ahead by itself. If it were refused, the commands behind it would run.
	reply, err := x.do(ctx, resp.AppendCommandStrings(nil, "MULTI"), 0)
	if err != nil {
		return "", err
	}
	if reply[0] == '-' {
		return aborted + decode(reply).Text(), nil
	}

	var req []byte
	for _, cmd := range queued {
		req = resp.AppendCommand(req, cmd.Args...)
	}
	req = resp.AppendCommandStrings(req, "DISCARD")

	for range queued {
		if reply, err = x.do(ctx, req, 0); err != nil {
			return "", err
		}
		req = nil

		if refusal == "" && refusesForGood(reply) {
			refusal = aborted + decode(reply).Text()
		}
	}

	reply, err = x.do(ctx, nil, 0)
	x.broken = x.broken || err != nil || reply[0] == '-' // closing it discards too
	if err == nil && reply[0] == '-' {
		c.p.discardLogged.Do(func() {
			c.p.log.Warn("the upstream refuses DISCARD, so each transaction across slots opens new connections; allow +discard for the user",
				"err", decode(reply).Err())
		})
	}
	return refusal, nil
}

// refusesForGood tells a refusal from a redirect and the like, which the real run follows.
func refusesForGood(reply []byte) bool {
	if reply[0] != '-' {
		return false
	}

	text := decode(reply).Text()
	return !replycode.Classify(nil, text).Repeatable() && resp.ReplyError(text).Code() != "CROSSSLOT"
}
