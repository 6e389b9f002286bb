package main

import (
	"context"
	"fmt"
	"sync"

	"github.com/redis/go-redis/v9"
)

// token is a login or a lock: a key that only the cache has, so that its loss cannot be made good.
type token struct {
	kind   kind
	number int

	busy sync.Mutex // never waited for: a user who waits for an answer sends nothing more
	// generation gives each login or lock a key of its own. A delete that timed out may still arrive,
	// and must not look like the loss of the next one.
	generation int
	write      receipt
	deleted    string // an earlier key whose delete was acknowledged, until that has been checked
	lost       string // the latest key that was missing
}

func newTokens(kind kind, count int) []token {
	tokens := make([]token, count)
	for i := range tokens {
		tokens[i].kind = kind
		tokens[i].number = i
	}
	return tokens
}

func (t *token) key() string { return fmt.Sprintf("%s:%d:%d", t.kind, t.number, t.generation) }

// useToken checks a token, and renews it if it is a login. If it is gone or ends, a new one takes its place.
func (a *application) useToken(ctx context.Context, client *redis.ClusterClient, t *token, ends bool) (err error) {
	if !t.busy.TryLock() {
		return nil
	}
	defer t.busy.Unlock()

	if err := a.checkToken(ctx, client, t); err != nil {
		return err
	}

	if t.write.stored && ends {
		t.write = receipt{}
		if err := client.Del(ctx, t.key()).Err(); err != nil {
			return err
		}
		t.deleted = t.key()
	}

	switch {
	case !t.write.stored:
		t.generation++
		t.write, err = a.writeAndWait(ctx, client, t.key(), func(to redis.Cmdable) redis.Cmder {
			return to.SetNX(ctx, t.key(), t.key(), lifetime)
		})
	case t.kind == login:
		err = client.Expire(ctx, t.key(), lifetime).Err()
	}
	return err
}

// checkToken counts a token that is gone, and a deleted one that is back, once each.
func (a *application) checkToken(ctx context.Context, client *redis.ClusterClient, t *token) error {
	if t.deleted != "" {
		_, found, err := get(ctx, client, t.deleted)
		if err != nil {
			return err
		}
		if found {
			a.tally.note(oldValues, t.deleted)
		}
		t.deleted = ""
	}
	if !t.write.stored {
		return nil
	}

	value, found, err := get(ctx, client, t.key())
	switch {
	case err != nil:
		return err
	case !found:
		a.tally.lose(t.losses(), t.key(), t.write)
		t.lost = t.key()
		t.write = receipt{}
	case string(value) != t.key():
		a.tally.note(wrongValues, t.key())
	}
	return nil
}

// auditToken is the last check of a token. A key that was missing and is there again has logged its user
// out all the same, but the cause is another.
func (a *application) auditToken(ctx context.Context, client *redis.ClusterClient, t *token) error {
	if t.lost != "" {
		_, found, err := get(ctx, client, t.lost)
		if err != nil {
			return err
		}
		if found {
			a.tally.note(foundAgain, t.lost)
		}
	}
	return a.checkToken(ctx, client, t)
}

func (t *token) losses() counter {
	if t.kind == login {
		return lostLogins
	}
	return lostLocks
}
