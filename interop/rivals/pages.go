package main

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/redis/go-redis/v9"
)

const pagesPerTag = 4

// tagSet lists the cached pages that have a tag, so that they can be deleted together. A page that
// the set has lost survives that, and is old from then on.
type tagSet struct {
	number int

	busy       sync.Mutex // never waited for: a second change of the set is left out
	generation int        // as that of a token
	members    [pagesPerTag]receipt
}

func newTagSets(count int) []tagSet {
	sets := make([]tagSet, count)
	for i := range sets {
		sets[i].number = i
	}
	return sets
}

func (s *tagSet) key() string { return fmt.Sprintf("tag:%d:%d", s.number, s.generation) }

// showPage reads a page. On a miss it lists the page in its tag set, and then stores it.
func (a *application) showPage(ctx context.Context, client *redis.ClusterClient, number int) error {
	hit, err := a.pages.read(ctx, client, number)
	if hit || err != nil {
		return err
	}

	set := &a.tags[number/pagesPerTag]
	if !set.busy.TryLock() {
		return nil
	}
	defer set.busy.Unlock()

	member := &set.members[number%pagesPerTag]
	if member.stored { // adding it again would hide a loss
		if _, err := a.checkTagSet(ctx, client, set); err != nil {
			return err
		}
	}
	if !member.stored {
		*member, err = a.writeAndWait(ctx, set.key(), a.addToTag(set.key(), a.pages.key(number)))
		if err != nil {
			return err
		}
	}
	return a.pages.fill(ctx, client, number)
}

// invalidate deletes the pages that a tag set lists, and then the set.
func (a *application) invalidate(ctx context.Context, client *redis.ClusterClient, set *tagSet) error {
	if !set.busy.TryLock() {
		return nil
	}
	defer set.busy.Unlock()

	listed, err := a.checkTagSet(ctx, client, set)
	if err != nil {
		return err
	}

	for i := range pagesPerTag {
		number := set.number*pagesPerTag + i
		if !listed[i] {
			a.pages.outdate(number)
		} else if err := a.pages.remove(ctx, client, number); err != nil {
			return err
		}
	}

	key := set.key()
	set.generation++
	clear(set.members[:])
	return client.Del(ctx, key).Err()
}

// checkTagSet returns which of its pages a set lists. It counts one loss if any that were added are missing.
func (a *application) checkTagSet(ctx context.Context, client *redis.ClusterClient, set *tagSet) (listed [pagesPerTag]bool, err error) {
	keys, err := a.listTag(ctx, client, set.key())
	if err != nil {
		return listed, err
	}
	return a.compareTagSet(set, keys), nil
}

// compareTagSet is checkTagSet for a set that is known to list these keys.
func (a *application) compareTagSet(set *tagSet, keys []string) (listed [pagesPerTag]bool) {
	var lost receipt
	for i, member := range set.members {
		listed[i] = slices.Contains(keys, a.pages.key(set.number*pagesPerTag+i))
		if listed[i] || !member.stored {
			continue
		}
		if !lost.confirmed {
			lost = member
		}
		set.members[i] = receipt{}
	}

	if lost.stored {
		a.tally.lose(lostTagSets, set.key(), lost)
	}
	return listed
}
