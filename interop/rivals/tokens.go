package main

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/testkit/dataset"
)

// token is a login or a lock: a key that only the cache has, so that its loss cannot be made good.
type token struct {
	kind   kind
	number int
	prefix string // with one, the key is a framework's, with a random ID

	busy sync.Mutex // never waited for: a user who waits for an answer sends nothing more
	// generation gives each login or lock a key of its own. A delete that timed out may still arrive,
	// and must not look like the loss of the next one.
	generation int
	write      receipt
	used       time.Time // see recency
	deleted    []string  // earlier keys whose deletes were acknowledged, and which must stay away
	doubtful   int       // a generation with a failed write, which may yet arrive after the delete
}

func newTokens(kind kind, prefix string, count int) []token {
	tokens := make([]token, count)
	for i := range tokens {
		tokens[i].kind = kind
		tokens[i].number = i
		tokens[i].prefix = prefix
	}
	return tokens
}

func (t *token) key() string {
	if t.prefix != "" {
		const generations = 1 << 24
		return t.prefix + dataset.SessionID(t.number*generations+t.generation)
	}
	return fmt.Sprintf("%s:%d:%d", t.kind, t.number, t.generation)
}

// crawl stores a session that looks like a login, and that nobody asks for again.
func (a *application) crawl(ctx context.Context) error {
	key := a.sessionPrefix() + dataset.SessionID(-int(a.crawls.Add(1)))
	if _, err := a.storeLogin(key, true).send(ctx, a.client); err != nil {
		return err
	}

	a.sessions.move(time.Time{}, time.Now())
	a.tally.add(crawled, 1)

	return nil
}

func (a *application) createToken(t *token) commands {
	if t.kind == login {
		return a.storeLogin(t.key(), true)
	}
	return a.takeLock(t.key())
}

// useToken checks a token. If it is gone or ends, a new one takes its place.
func (a *application) useToken(ctx context.Context, t *token, ends bool) (err error) {
	if !t.busy.TryLock() {
		return nil
	}
	defer t.busy.Unlock()

	check := a.contend
	if t.kind == login {
		check = a.visit
	}
	if t.write.stored {
		if err := check(ctx, t); err != nil {
			t.doubtful = t.generation
			return err
		}
	}

	if t.write.stored && ends {
		if err := a.endToken(ctx, t); err != nil {
			return err
		}
	}
	if !t.write.stored {
		t.generation++
		t.write, err = a.writeAndWait(ctx, t.key(), a.createToken(t))
	}
	if err == nil {
		a.noteUse(t, time.Now())
	}
	return err
}

// visit reads a login, and renews it.
func (a *application) visit(ctx context.Context, t *token) error {
	key := t.key()
	value, err := a.readLogin(key).send(ctx, a.client)

	switch {
	case err != nil:
	case value == nil:
		a.loseToken(t)
	case value != string(a.loginValue(key)):
		a.tally.note(wrongValues, key)
	case a.Renewal == "write":
		_, err = a.storeLogin(key, false).send(ctx, a.client)
	case a.Renewal == "expire":
		_, err = commands{{"EXPIRE", key, lifetime}}.send(ctx, a.client)
	}
	return err
}

// contend asks for a lock that is held.
func (a *application) contend(ctx context.Context, t *token) error {
	granted, err := a.takeLock(t.key()).send(ctx, a.client)
	if err == nil && granted != nil {
		a.loseToken(t)
	}
	return err
}

func (a *application) endToken(ctx context.Context, t *token) error {
	const remembered = 2 // deleted keys of each token

	end := commands{{"DEL", t.key()}}
	if t.kind == lock {
		end = a.releaseLock(t.key())
	}

	t.write = receipt{}
	a.noteUse(t, time.Time{})
	_, err := end.send(ctx, a.client)
	if err == nil && t.doubtful != t.generation {
		t.deleted = append(t.deleted, t.key())
		t.deleted = t.deleted[max(0, len(t.deleted)-remembered):]
	}
	return err
}

func (a *application) loseToken(t *token) {
	losses := lostLocks
	if t.kind == login {
		losses = lostLogins
	}

	if a.promised(t) {
		a.tally.note(lostPromised, fmt.Sprintf("%s, used %.1f s before", t.key(), time.Since(t.used).Seconds()))
	}

	a.tally.lose(losses, t.key(), t.write)
	t.write = receipt{}
}

// auditToken counts a token that is gone, and deleted ones that are back, once each.
func (a *application) auditToken(t *token, found map[string]bool) {
	if t.write.stored && !found[t.key()] {
		a.loseToken(t)
	}

	t.deleted = slices.DeleteFunc(t.deleted, func(key string) bool {
		if found[key] {
			a.tally.note(staleValues, key)
		}
		return found[key]
	})
}
