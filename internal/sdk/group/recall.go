package group

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
)

// keysPerDrop bounds one message to a member, at 1 MiB.
const keysPerDrop = 256

// Roster is a node's picture of the other members.
type Roster struct {
	Addrs []string
	// View is the same on nodes that know the same members.
	View uint64
	// Departed is when a member last dropped out of the picture; zero if none has lately.
	Departed time.Time
}

// Dropped is a member's word that it has no copy of some keys, and will keep none from a read under way.
type Dropped struct {
	View uint64        // as in Roster
	Life time.Duration // its HotTTL for the group
}

// Members are the other nodes, any of which may have a group's key in its hot cache.
type Members interface {
	Roster() Roster
	// Leaving tells whether the others have stopped counting this node as a member, or soon will.
	Leaving() bool
	// DropAt has a member call Group.Drop.
	DropAt(ctx context.Context, addr, group string, keys []string) (Dropped, error)
}

// recaller ends the copies that other members keep of a key, after the key has been changed at its owner.
//
// A copy answers for at most HotTTL from the start of the read that last confirmed it. So HotTTL after a
// write no older copy is left anywhere, whatever has failed. Asking the members only shortens that wait. It does so if
//
//   - every member answers, which a frozen one, or one of a release without this message, does not;
//   - each knows the same members as this node, or else one may be missing that has just joined; and
//   - no member has departed within HotTTL: it may be running, and can no longer be asked.
//
// All members are asked, since nobody knows who has a copy. If the owner kept a list, each reader would have to
// renew its place in it, and the list would be lost with the owner.
type recaller struct {
	members Members
	group   string

	// life is the longest HotTTL that any member is known to have, in nanoseconds. It is never below the
	// default, which a member may have that has not answered yet.
	life atomic.Int64
}

func newRecaller(members Members, group string, hotTTL time.Duration) *recaller {
	r := &recaller{members: members, group: group}
	r.life.Store(int64(max(hotTTL, DefaultHotTTL)))

	return r
}

// recall returns when no member has a copy from before the call. No keys stand for all. It fails only if ctx ends first.
func (r *recaller) recall(ctx context.Context, keys []string) error {
	began := time.Now()
	roster := r.members.Roster()

	// Copies from before this moment may be left.
	unrecalled := began
	if r.askAll(ctx, roster, keys) {
		unrecalled = roster.Departed
	}

	left := time.Until(unrecalled.Add(r.longestLife()))
	if (left > 0) && !await.Sleep(ctx, left) {
		return fmt.Errorf("group %s: the change is stored, but other members may answer with the old value for up to %v: %w",
			r.group, left.Round(time.Millisecond), ctx.Err())
	}

	return nil
}

// askAll tells whether all members have dropped the keys, and know of no further member.
func (r *recaller) askAll(ctx context.Context, roster Roster, keys []string) bool {
	if len(roster.Addrs) == 0 {
		return true
	}

	ctx, cancel := context.WithTimeout(ctx, r.longestLife())
	defer cancel()

	var failed atomic.Bool
	var wg sync.WaitGroup
	for _, addr := range roster.Addrs {
		wg.Go(func() { // ends with ctx at the latest
			if !r.ask(ctx, addr, roster.View, keys) {
				failed.Store(true)
			}
		})
	}
	wg.Wait()

	return !failed.Load()
}

func (r *recaller) ask(ctx context.Context, addr string, view uint64, keys []string) bool {
	batches := [][]string{nil}
	if len(keys) > 0 {
		batches = slices.Collect(slices.Chunk(keys, keysPerDrop))
	}

	agrees := true
	for _, batch := range batches {
		answer, err := r.members.DropAt(ctx, addr, r.group, batch)
		if err != nil {
			return false
		}

		r.learnLife(answer.Life)
		agrees = agrees && (answer.View == view)
	}

	return agrees
}

func (r *recaller) longestLife() time.Duration { return time.Duration(r.life.Load()) }

func (r *recaller) learnLife(life time.Duration) {
	for {
		known := r.life.Load()
		if (known >= int64(life)) || r.life.CompareAndSwap(known, int64(life)) {
			return
		}
	}
}
