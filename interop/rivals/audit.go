package main

import (
	"context"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"
)

// The functions of this file run between periods, while no request is under way. They can be repeated
// after an error.

// The states of a row in the sample that tells how many keys a period has kept.
const (
	unwatched = iota // it was not there at the start, or the application has changed it
	present
	missed
)

func (a *application) tokens() (all []*token) {
	for _, tokens := range [][]token{a.logins, a.locks} {
		for i := range tokens {
			all = append(all, &tokens[i])
		}
	}
	return all
}

// exist asks by EXISTS, which does not make a key hotter.
func exist(ctx context.Context, client *redis.ClusterClient, keys []string) (map[string]bool, error) {
	found := map[string]bool{}
	for batch := range slices.Chunk(keys, batchSize) {
		pipeline := client.Pipeline()
		var answers []*redis.IntCmd
		for _, key := range batch {
			answers = append(answers, pipeline.Exists(ctx, key))
		}
		if err := execute(ctx, pipeline); err != nil {
			return nil, err
		}

		for i, key := range batch {
			found[key] = answers[i].Val() == 1
		}
	}

	return found, nil
}

// prepare replaces the lost logins and locks, so that each event has all of them to lose, and notes
// which sampled rows are there.
func (a *application) prepare(ctx context.Context, client *redis.ClusterClient, p *period) error {
	if err := a.replaceTokens(ctx, client); err != nil {
		return err
	}

	keys := a.rows.sampledKeys()
	found, err := exist(ctx, client, keys)
	if err != nil {
		return err
	}
	for i, key := range keys {
		a.rows.sample[i].Store(unwatched)
		if found[key] {
			a.rows.sample[i].Store(present)
		}
	}

	for _, t := range a.tokens() {
		if t.write.confirmed {
			p.Confirmed++
		}
	}
	return nil
}

func (a *application) replaceTokens(ctx context.Context, client *redis.ClusterClient) error {
	const perWait = 100

	byOwner := map[*redis.Client][]*token{}
	for _, t := range a.tokens() {
		if t.write.stored {
			continue
		}

		t.generation++
		owner, err := client.MasterForKey(ctx, t.key())
		if err != nil {
			return err
		}
		byOwner[owner] = append(byOwner[owner], t)
	}

	for owner, tokens := range byOwner {
		for batch := range slices.Chunk(tokens, perWait) {
			var writes commands
			for _, t := range batch {
				writes = append(writes, a.createToken(t)...)
			}

			written, err := a.writeAt(ctx, owner, writes, time.Second)
			if err != nil {
				return err
			}
			for _, t := range batch {
				t.write = written
				a.noteUse(t, written.at)
			}
		}
	}
	return nil
}

// audit finds the losses that no request has met yet, so that they count for the period that caused them.
func (a *application) audit(ctx context.Context, client *redis.ClusterClient, p *period) error {
	rows := a.rows.sampledKeys()
	keys := slices.Clone(rows)
	for _, t := range a.tokens() {
		keys = append(append(keys, t.key()), t.deleted...)
	}
	for i := range a.tags {
		keys = append(keys, a.tags[i].key())
	}
	found, err := exist(ctx, client, keys)
	if err != nil {
		return err
	}

	for _, t := range a.tokens() {
		a.auditToken(t, found)
		if a.promised(t) {
			p.Promised++
		}
	}
	for i := range a.tags {
		if !found[a.tags[i].key()] {
			a.compareTagSet(&a.tags[i], nil)
		}
	}

	for i, key := range rows {
		state := a.rows.sample[i].Load()
		if state != unwatched {
			p.Sampled++
		}
		if state == present && found[key] {
			p.Kept++
		}
	}
	return nil
}
