package proxy

import (
	"context"
	"errors"
	"math/rand/v2"

	"github.com/ringcache/ringcache/internal/protocol/delprefix"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

const errPurgeInMove = "ERR DELPREFIX is not possible while the proxy moves keys from an old cache, which would bring them back; use SCAN and UNLINK"

// deleteByPrefix answers DELPREFIX. The proxy polls the job for its client, so that no connection
// waits for it and each poll has a timeout of its own.
func (c *client) deleteByPrefix(u *upstream, j *job) {
	r, err := delprefix.Parse(j.Args)
	if _, direct := c.p.route(); err == nil && !direct {
		err = resp.ReplyError(errPurgeInMove)
	}
	poll := func(id int64) (delprefix.Progress, error) { return c.pollDeletion(u, j, r.Poll(id)) }
	var p delprefix.Progress
	switch {
	case err != nil:
	case r.Polls:
		p, err = poll(r.Job)
	default:
		p, err = delprefix.Follow(c.p.ctx, poll)
	}
	reply, refused := errors.AsType[resp.ReplyError](err)
	switch {
	case refused:
		j.r.fail(string(reply))
	case err != nil:
		j.r.fail(unavailable(err))
	case r.Polls:
		w := j.r.writer()
		p.Write(&w)
		j.r.reply.Buf = w.Buf
	default:
		j.r.answer(resp.Value{Kind: resp.Integer, Int: p.Keys})
	}
}

// pollTries is how many nodes a poll tries, since any may answer it.
const pollTries = 3

func (c *client) pollDeletion(u *upstream, j *job, words []string) (p delprefix.Progress, err error) {
	args := make([][]byte, len(words))
	for i, word := range words {
		args[i] = []byte(word)
	}
	nodes := u.nodes()
	err = errors.New("no node is known")
	for _, i := range rand.Perm(len(nodes))[:min(len(nodes), pollTries)] {
		ctx, cancel := context.WithTimeout(c.p.ctx, c.p.nodeWait)
		p, err = delprefix.Read(u.ask(ctx, j.r.account, nodes[i:i+1], args...)[0], nil)
		cancel()
		if reply, _ := errors.AsType[resp.ReplyError](err); reply.Code() != replycode.Unavailable {
			break
		}
	}
	return p, err
}
