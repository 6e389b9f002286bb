package console

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/ringcache/ringcache/internal/protocol/delprefix"
)

// maxDeletions is how many are remembered, and so also how many can run.
const maxDeletions = 16

// deletion is how far a confirmed deletion is.
type deletion struct {
	delprefix.Progress
	ID    string `json:"id"`
	Error string `json:"error,omitempty"` // why it has ended without being done

	user   string
	cancel context.CancelFunc
}

func (d *deletion) ended() bool { return d.Done || d.Error != "" }

// deletions follows deletions by prefix to their end. Members go on only while somebody polls, so
// if the page did that, closing it would leave half of the keys.
type deletions struct {
	mu      sync.Mutex
	all     []*deletion // the oldest first
	closed  bool
	running sync.WaitGroup // added to under mu, unless closed
}

// pollFunc asks the members about a job, or begins one for 0.
type pollFunc func(ctx context.Context, job int64) (delprefix.Progress, error)

func (ds *deletions) start(d deletion, poll pollFunc) error {
	ds.mu.Lock()
	defer ds.mu.Unlock()

	if ds.closed {
		return errors.New("this node is stopping; use the console of another")
	}
	if len(ds.all) == maxDeletions {
		oldest := slices.IndexFunc(ds.all, (*deletion).ended)
		if oldest < 0 {
			return busy("deletions at a time", maxDeletions)
		}
		ds.all = slices.Delete(ds.all, oldest, oldest+1)
	}

	ctx, cancel := context.WithCancel(context.Background())
	d.cancel = cancel
	ds.all = append(ds.all, &d)
	ds.running.Go(func() { ds.follow(ctx, &d, poll) }) // ends with the deletion, or with close
	return nil
}

func (ds *deletions) follow(ctx context.Context, d *deletion, poll pollFunc) {
	defer d.cancel()

	_, err := delprefix.Follow(ctx, func(job int64) (delprefix.Progress, error) {
		p, err := poll(ctx, job)
		if err == nil {
			ds.mu.Lock()
			d.Progress = p
			ds.mu.Unlock()
		}
		return p, err
	})

	if err != nil {
		ds.mu.Lock()
		d.Error = err.Error()
		ds.mu.Unlock()
	}
}

func (ds *deletions) find(id, user string) (deletion, bool) {
	ds.mu.Lock()
	defer ds.mu.Unlock()

	for _, d := range ds.all {
		if d.ID == id && d.user == user {
			return *d, true
		}
	}
	return deletion{}, false
}

func (ds *deletions) close() {
	ds.mu.Lock()
	ds.closed = true
	for _, d := range ds.all {
		d.cancel()
	}
	ds.mu.Unlock()

	ds.running.Wait()
}
