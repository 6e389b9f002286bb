package respclient

import (
	"context"
	"sync"
)

// inquiry is the questions of one refresh. It asks no node twice, since a slow one would answer the second question later
// still. It belongs to the refresh goroutine.
type inquiry struct {
	ctx      context.Context
	cancel   context.CancelFunc
	askTable func(context.Context, *endpoint) (*Table, error)

	askers  sync.WaitGroup
	asked   map[*endpoint]bool
	answers chan answer // has room for the candidates and the voters
	heard   []answer    // whoever takes one from answers appends it
}

// newInquiry lasts for refreshTimeout at most. end must follow.
func newInquiry(ctx context.Context, askTable func(context.Context, *endpoint) (*Table, error)) *inquiry {
	q := &inquiry{askTable: askTable, asked: map[*endpoint]bool{}, answers: make(chan answer, 2*maxRefreshAsk)}
	q.ctx, q.cancel = context.WithTimeout(ctx, refreshTimeout)

	return q
}

func (q *inquiry) ask(e *endpoint) {
	if q.asked[e] {
		return
	}
	q.asked[e] = true

	q.askers.Go(func() { // ends with q.ctx
		t, err := q.askTable(q.ctx, e)
		q.answers <- answer{e, t, err}
	})
}

func (q *inquiry) end() {
	q.cancel()
	q.askers.Wait()
}
