package proxy

import (
	"bytes"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// With Options.ClientAuth the upstream judges each command. But subscriptions are made as the
// proxy's user, and the proxy answers some commands itself, so those clients would never notice
// that their user is gone. This file does to them what the upstream does to its own.

const (
	// recheckEvery is the pause between two looks at the users who are signed in.
	recheckEvery = 2 * time.Second
	// recheckBatch is how many subscriptions are tried in one round trip.
	recheckBatch = 256
)

// signedIn is an account with its sessions, at one moment.
type signedIn struct {
	*account
	clients     []*server.Session
	subscribers map[topic][]*server.Session
}

// recheckUsers runs until the proxy closes.
func (p *Proxy) recheckUsers() {
	for await.Sleep(p.ctx, recheckEvery) {
		var wg sync.WaitGroup
		for _, a := range p.signedIn() {
			wg.Go(func() { p.recheck(a) }) // ends within a few timeouts; there are at most maxAccounts
		}
		wg.Wait()
	}
}

func (p *Proxy) signedIn() (all []*signedIn) {
	of := map[*server.Session]*signedIn{}
	p.accounts.mu.Lock()
	for _, a := range p.accounts.all {
		in := &signedIn{a, slices.Collect(maps.Keys(a.sessions)), map[topic][]*server.Session{}}
		for _, s := range in.clients {
			of[s] = in
		}
		all = append(all, in)
	}
	p.accounts.mu.Unlock()
	p.srv.EachSubscription(func(s *server.Session, kind command.ID, name string) {
		if in, t := of[s], (topic{kind, name}); in != nil {
			in.subscribers[t] = append(in.subscribers[t], s)
		}
	})
	return all
}

// recheck closes the sessions that the upstream would have closed. It leaves all of them alone
// while the upstream does not answer.
func (p *Proxy) recheck(a *signedIn) {
	var cut []*server.Session
	switch {
	case len(a.clients) == 0:
		a.setCanary(nil)
	case p.userIsGone(a.account):
		cut = a.clients
	case len(a.subscribers) > 0:
		for _, t := range p.refusedTopics(a.account, slices.Collect(maps.Keys(a.subscribers))) {
			cut = append(cut, a.subscribers[t]...)
		}
	}
	if len(cut) > 0 {
		p.log.Info("closing clients whose user has lost its rights upstream", "user", cut[0].UserName())
	}
	for _, s := range cut {
		s.Close()
	}
}

// setCanary replaces the connection by which userIsGone tells a deleted user, whose connections
// the upstream closes, from one whose password has changed.
func (a *account) setCanary(x *respclient.Exclusive) {
	if old := a.canary.Swap(x); old != nil {
		old.Close()
	}
	if x != nil && a.closed.Load() {
		a.setCanary(nil)
	}
}

func (p *Proxy) userIsGone(a *account) bool {
	if x := a.canary.Load(); x != nil {
		if _, err := x.Ask(p.nodeWait, "PING"); err == nil { // NOPERM is an answer too
			return false
		}
	}
	x, err := p.sides[New].dialAny(&a.credentials)
	a.setCanary(x)
	return errors.Is(err, errs.ErrAuth)
}

// refusedTopics returns those to which the user could not subscribe now.
func (p *Proxy) refusedTopics(a *account, topics []topic) (refused []topic) {
	x, err := p.sides[New].dialAny(&a.credentials)
	if errors.Is(err, errs.ErrAuth) {
		return topics
	}
	if err != nil {
		return nil
	}
	defer x.Close()
	// Rules are checked when a command is queued, and PUBLISH counts no receiver for that.
	if !a.noMulti {
		reply, err := x.Ask(p.nodeWait, "MULTI")
		a.noMulti = err == nil && reply[0] == '-'
	}
	for batch := range slices.Chunk(topics, recheckBatch) {
		var req []byte
		for _, t := range batch {
			req = resp.AppendCommandStrings(req, command.ByID(t.kind).Name, t.name)
		}
		_ = x.SetDeadline(time.Now().Add(p.nodeWait)) // the reads meet any error too
		_, _ = x.Write(req)
		for _, t := range batch {
			reply, err := nextReply(x)
			if err != nil {
				return refused
			}
			if bytes.HasPrefix(reply, []byte("-NOPERM")) {
				refused = append(refused, t)
			}
		}
	}
	return refused
}

// nextReply skips published messages.
func nextReply(x *respclient.Exclusive) ([]byte, error) {
	for {
		reply, err := x.Next()
		if err != nil || messageKinds[elem(decode(reply), 0).Text()] == command.None {
			return reply, err
		}
	}
}
