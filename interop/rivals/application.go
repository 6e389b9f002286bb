package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/ringcache/ringcache/internal/lab/workload"
)

// The shares of the requests. The rest is for rows.
const (
	loginShare = 0.06
	lockShare  = 0.01
	pageShare  = 0.05
)

// The share of each kind's requests that deletes.
const (
	updateShare     = 0.02
	logoutShare     = 0.05
	unlockShare     = 0.2
	invalidateShare = 0.02
)

const (
	zipfExponent = 0.99
	pageSize     = 512
	waitLimit    = 250 * time.Millisecond // of WAIT
	// lifetime is the TTL of logins and locks. It outlasts every run, so one that is gone was lost.
	lifetime = 24 * time.Hour
)

// application is a web application in front of a database. It remembers what the cache has
// acknowledged, and counts where later answers differ.
type application struct {
	options   *options
	replicas  int
	tally     tally
	latencies latencies

	rows, pages   *table
	logins, locks []token
	tags          []tagSet

	// Only the goroutine that calls next uses these.
	random *rand.Rand
	zipf   *workload.Zipf
}

func newApplication(o *options, rowSize, replicas int) (*application, error) {
	zipf, err := workload.NewZipf(o.seed, o.rows, zipfExponent)
	if err != nil {
		return nil, err
	}

	a := &application{
		options:  o,
		replicas: replicas,
		logins:   newTokens(login, o.logins),
		locks:    newTokens(lock, o.locks),
		tags:     newTagSets(o.tags),
		random:   rand.New(rand.NewPCG(o.seed, 0)),
		zipf:     zipf,
	}
	a.rows = newTable("row:", o.rows, rowSize, &a.tally, oldValues)
	a.pages = newTable("page:", o.tags*pagesPerTag, pageSize, &a.tally, oldPages)
	return a, nil
}

type kind string

const (
	row   kind = "row"
	login kind = "login"
	lock  kind = "lock"
	page  kind = "page"

	overwrite kind = "overwrite" // of a row
)

type request struct {
	kind    kind
	number  int
	deletes bool
}

// next draws a request. The sequence depends on the options alone, never on the answers.
func (a *application) next() request {
	which := a.random.Float64()
	action := a.random.Float64()

	switch {
	case which < loginShare:
		return request{login, a.random.IntN(len(a.logins)), action < logoutShare}
	case which < loginShare+lockShare:
		return request{lock, a.random.IntN(len(a.locks)), action < unlockShare}
	case which < loginShare+lockShare+pageShare:
		return request{page, a.random.IntN(len(a.tags) * pagesPerTag), action < invalidateShare}
	}
	return request{row, int(a.zipf.Next()), action < updateShare}
}

// serve handles a request, up to the first call that fails.
func (a *application) serve(ctx context.Context, client *redis.ClusterClient, r request) error {
	switch {
	case r.kind == login:
		return a.useToken(ctx, client, &a.logins[r.number], r.deletes)
	case r.kind == lock:
		return a.useToken(ctx, client, &a.locks[r.number], r.deletes)
	case r.kind == page && r.deletes:
		return a.invalidate(ctx, client, &a.tags[r.number/pagesPerTag])
	case r.kind == page:
		return a.showPage(ctx, client, r.number)
	case r.kind == overwrite:
		return a.rows.fill(ctx, client, r.number)
	case r.deletes:
		return a.rows.remove(ctx, client, r.number)
	}

	hit, err := a.rows.read(ctx, client, r.number)
	if hit || err != nil {
		return err
	}
	return a.rows.fill(ctx, client, r.number)
}

// receipt is what is known about a write. The zero value stands for none.
type receipt struct {
	stored    bool // the cache has acknowledged it
	confirmed bool // WAIT has counted all replicas
	at        time.Time
}

// writeAndWait sends a write and WAIT in one pipeline to the key's owner, since WAIT speaks only
// for the connection that wrote.
func (a *application) writeAndWait(ctx context.Context, client *redis.ClusterClient, key string, write func(redis.Cmdable) redis.Cmder) (receipt, error) {
	owner, err := client.MasterForKey(ctx, key)
	if err != nil {
		return receipt{}, err
	}

	a.tally.add(awaitedWrites)
	pipeline := owner.Pipeline()
	write(pipeline)
	wait := pipeline.Do(ctx, "WAIT", a.replicas, waitLimit.Milliseconds())
	if _, err := pipeline.Exec(ctx); err != nil {
		// Only the cluster client follows redirects and retries. It has no way to send WAIT.
		err = write(client).Err()
		return receipt{stored: err == nil, at: time.Now()}, err
	}

	copies, err := wait.Int()
	if copies >= a.replicas {
		a.tally.add(confirmedWrites)
	}
	return receipt{stored: true, confirmed: copies >= a.replicas, at: time.Now()}, err
}

// get tells a miss from a failure.
func get(ctx context.Context, client *redis.ClusterClient, key string) (value []byte, found bool, err error) {
	value, err = client.Get(ctx, key).Bytes()
	if errors.Is(err, redis.Nil) {
		return nil, false, nil
	}
	return value, err == nil, err
}

// audit finds the losses that no request has met yet. No request may be under way.
func (a *application) audit(ctx context.Context, seeds []string) error {
	client := connect(seeds)
	defer client.Close()

	for _, tokens := range [][]token{a.logins, a.locks} {
		for i := range tokens {
			if err := a.auditToken(ctx, client, &tokens[i]); err != nil {
				return err
			}
		}
	}

	for i := range a.tags {
		if _, err := a.checkTagSet(ctx, client, &a.tags[i]); err != nil {
			return err
		}
	}
	return nil
}
