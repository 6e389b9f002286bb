package loader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/errs"
)

// ratePoll is how often the first in line looks whether the rate has room.
const ratePoll = 5 * time.Millisecond

// errUnwanted ends the wait of flights that have no callers.
var errUnwanted = errors.New("nobody waits for the load")

// gate is all that stands between a missing key and its origin. The two caches of a group share one.
type gate struct {
	origin *origin
	ration ration
	rate   Limiter      // counts keys with LoadRate, and otherwise the queries of the ration
	beside Limiter      // counts the queries that pass by a ration, up to half of it
	line   *places      // has one place: that of the first who waits for the rate
	inLine atomic.Int64 // keys
}

// permit lets one load begin.
type permit struct {
	attempt
	since       time.Time // when it was asked for
	own, shared place     // among the loads of the cache, and of the Runtime
	rated       int       // events that it has reserved in gate.rate
	queued      bool      // it had to wait
	used        bool      // the load has begun, and will free the places
	redeemed    sync.Once
}

// limit returns the present limit of gate.rate; 0 if there is none.
func (c *Cache[K, V]) limit() int {
	if c.LoadRate > 0 || c.MaxStale == 0 {
		return c.LoadRate
	}
	return c.ration.perSecond(c.rt.absences.calm())
}

// spare tells whether there is room for a load that nobody depends on. With MaxStale such loads
// leave half of the rate to callers that have no old value.
func (c *Cache[K, V]) spare() bool {
	limit := c.limit()
	if c.MaxStale > 0 {
		limit = (limit + 1) / 2
		limit -= min(c.beside.used(), limit/2)
	}
	return limit == 0 || c.inLine.Load() == 0 && c.rate.waitFor(limit) == 0
}

// room returns limit, with what is added for callers who are running out of time.
func (c *Cache[K, V]) room() int {
	if c.LoadRate == 0 && c.ration.urgent.Load() > 0 {
		return 2 * c.limit()
	}
	return c.limit()
}

// attemptOf names a load for the origin's record of failures. That of a batch says nothing about
// any one key, so a batch has a name of its own.
func (c *Cache[K, V]) attemptOf(flights []*flight[K, V], p *permit) attempt {
	a := attempt{id: flights[0].name, nested: flights[0].depth.level() > 0, inner: p.inner}
	if need := c.needOf(flights); need.pressing {
		a.asked = p.since
		a.budget = need.budget
	}

	if len(flights) > 1 {
		a.id = fmt.Sprint(len(flights), " from ", a.id)
	}
	return a
}

// admit waits until flights may be loaded: for the end of the origin's pause, for the rate, and for
// places. It returns those that may, with a permit that must be used or given back, and those that
// need another turn. The rest have been ended.
func (c *Cache[K, V]) admit(flights []*flight[K, V], inner bool) (now, later []*flight[K, V], p *permit) {
	ctx, cancel := context.WithTimeout(c.rt.ctx, c.LoadTimeout)
	defer cancel()
	p = &permit{attempt: attempt{inner: inner}, since: time.Now()}
	for ; len(flights) > 0; p.queued = true {
		err := c.awaitOrigin(ctx, flights, p)
		if err == nil {
			err = c.awaitTurn(ctx, flights, p)
		}
		if p.queued || err != nil {
			flights = slices.DeleteFunc(flights, c.abandon)
		}
		if c.rt.ctx.Err() != nil {
			err = errs.ErrClosed
		}
		if err == errUnwanted { // any that are left have just got a caller
			c.giveBack(p)
			continue
		}
		if err != nil || len(flights) == 0 {
			c.giveBack(p)
			for _, f := range flights {
				c.shed(f, err)
			}
			break
		}
		n := len(flights)
		if c.LoadRate > 0 {
			n = min(n, p.rated)
		}
		p.attempt = c.attemptOf(flights, p)
		if n > 0 && (flights[0].forced || c.origin.allow(&p.attempt)) {
			return flights[:n:n], flights[n:], p
		}
		c.giveBack(p)
	}
	return nil, nil, nil
}

// awaitOrigin waits for the end of a short pause, or of one that no error has caused.
func (c *Cache[K, V]) awaitOrigin(ctx context.Context, flights []*flight[K, V], p *permit) error {
	for !flights[0].forced {
		changed := c.origin.changed.Changed()
		a := c.attemptOf(flights, p)
		state := c.origin.condition(&a)
		_, wanted := c.deadlineOf(flights)
		switch {
		case state.wait == 0:
			return nil
		case state.err != nil && state.probing > 0 && wanted:
			state.wait = min(state.wait, state.probing)
		case state.err != nil && state.wait > firstPause:
			return fmt.Errorf("%w: loads keep failing, and the next is due in %v: %w", errs.ErrShed, state.wait.Round(time.Millisecond), state.err)
		case !wanted:
			return errUnwanted
		}
		p.queued = true
		if !await.Within(ctx, min(state.wait, firstPause), changed) {
			return fmt.Errorf("%w: the origin has answered no load within LoadTimeout (%v): %w", errs.ErrShed, c.LoadTimeout, ctx.Err())
		}
	}
	return nil
}

// awaitTurn gives p its places and its part of the rate. The rate comes first, so that those who wait
// for it hold no place, and is reserved last, so that those who wait for a place hold none of it.
func (c *Cache[K, V]) awaitTurn(ctx context.Context, flights []*flight[K, V], p *permit) error {
	pace := c.paceOf(flights)
	inLine := ctx
	if pace == refilled {
		var cancel context.CancelFunc
		inLine, cancel = context.WithTimeout(ctx, min(c.slack(c.needOf(flights).deadline), c.LoadTimeout/3))
		defer cancel()
	}

	for pace != unpaced {
		first, err := c.awaitRate(inLine, flights, p)
		if pace == refilled && errors.Is(err, errs.ErrShed) {
			first.free()
			break
		}
		if err == nil {
			err = c.awaitPlaces(ctx, flights, p)
		}
		limit := c.room()
		if err == nil && limit > 0 {
			events := 1
			if c.LoadRate > 0 {
				events = len(flights)
			}
			p.rated = c.rate.take(events, limit)
		}
		first.free()
		if err != nil || limit == 0 || p.rated > 0 {
			return err
		}
		c.giveBack(p)
	}

	if limit := c.limit(); limit > 0 {
		c.beside.settle(c.beside.take(1, limit/2), 0)
	}
	return c.awaitPlaces(ctx, flights, p)
}

// awaitRate returns when the rate has room, with the first place in line if there is a line.
func (c *Cache[K, V]) awaitRate(ctx context.Context, flights []*flight[K, V], p *permit) (first place, err error) {
	limit := c.limit()
	if limit == 0 {
		return first, nil
	}
	deadline, wanted := c.deadlineOf(flights)
	left, wait := min(time.Until(deadline), c.LoadTimeout), c.rate.waitFor(limit)
	if c.LoadRate > 0 && c.NoRateWait {
		left = 0
	}
	switch {
	case !wanted && !c.spare():
		return first, errUnwanted
	case !wanted, left <= 0 && wait == 0:
		return first, nil
	case c.LoadRate > 0 && wait > 0 && wait+time.Duration(c.inLine.Load())*time.Second/time.Duration(limit) > left:
		return first, c.errRate(limit)
	}
	defer c.standInLine(flights, left/2)()
	first, queued := c.line.take(ctx, flights[0].depth)
	p.queued = p.queued || queued
	for ctx.Err() == nil {
		limit = c.room()
		if p.queued && c.line.contended() && c.tooLate(flights) {
			return first, fmt.Errorf("%w: %w", c.errRate(limit), context.DeadlineExceeded)
		}
		if limit == 0 || c.rate.waitFor(limit) == 0 {
			return first, nil
		}
		if _, wanted := c.deadlineOf(flights); !wanted {
			return first, errUnwanted
		}
		p.queued = true
		await.Sleep(ctx, ratePoll)
	}
	return first, c.errRate(limit)
}

// tooLate tells whether flights have waited until their load would hardly end in time. They should leave
// their turn to those behind them. Otherwise each load of a long queue begins just before its deadline,
// and the origin works at its limit while every read fails.
func (c *Cache[K, V]) tooLate(flights []*flight[K, V]) bool {
	need := c.needOf(flights)
	takes, _ := c.origin.outlook()
	return need.bounded && time.Until(need.deadline) < min(takes.usual(), need.budget*3/4)
}

// slack returns for how long a load may be delayed without risk to its callers.
func (c *Cache[K, V]) slack(deadline time.Time) time.Duration {
	takes, _ := c.origin.outlook()
	return max((time.Until(deadline)-takes.longest())/3, time.Millisecond)
}

// standInLine counts flights as waiting for the rate, and after the given time as urgent.
func (c *Cache[K, V]) standInLine(flights []*flight[K, V], urgentAfter time.Duration) (leave func()) {
	c.inLine.Add(int64(len(flights)))
	for _, f := range flights {
		f.inLine.Store(true)
	}

	urgent := time.AfterFunc(urgentAfter, func() { c.ration.urgent.Add(1) })
	return func() {
		c.inLine.Add(-int64(len(flights)))
		if !urgent.Stop() {
			c.ration.urgent.Add(-1)
		}
	}
}

func (c *Cache[K, V]) errRate(limit int) error {
	if c.LoadRate > 0 {
		return fmt.Errorf("%w: LoadRate allows %d loads a second", errs.ErrShed, limit)
	}
	return fmt.Errorf("%w: the cache has failed, and loads are rationed to %d a second; LoadRate sets another limit", errs.ErrShed, limit)
}

// takeOwnPlace waits for a place among the loads that the origin bears.
func (c *Cache[K, V]) takeOwnPlace(ctx context.Context, flights []*flight[K, V]) (own place, queued bool) {
	if _, limited := c.origin.outlook(); limited {
		defer time.AfterFunc(c.slack(c.needOf(flights).deadline), c.origin.hurry).Stop()
	}
	return c.origin.places.take(ctx, flights[0].depth)
}

func (c *Cache[K, V]) awaitPlaces(ctx context.Context, flights []*flight[K, V], p *permit) error {
	// A flight that gives up in line stays marked: its callers may look for the reason only afterwards.
	for _, f := range flights {
		f.inLine.Store(false)
	}

	var queued bool
	p.own, queued = c.takeOwnPlace(ctx, flights)
	p.queued = p.queued || queued
	if p.own.of == nil {
		return fmt.Errorf("%w: no place within LoadTimeout (%v) among the loads that the origin bears, at most MaxLoads (%d)", errs.ErrShed, c.LoadTimeout, c.origin.places.limit)
	}
	if _, limited := c.origin.outlook(); limited && queued && c.origin.places.contended() && c.tooLate(flights) {
		return fmt.Errorf("%w: no place in time among the loads that the origin bears: %w", errs.ErrShed, context.DeadlineExceeded)
	}
	p.shared, queued = c.rt.loads.take(ctx, flights[0].depth)
	p.queued = p.queued || queued
	if p.shared.of == nil {
		return fmt.Errorf("%w: no place among MaxLoads (%d) within LoadTimeout (%v)", errs.ErrShed, c.rt.loads.limit, c.LoadTimeout)
	}
	return nil
}

// giveBack undoes a permit, unless it was used.
func (c *Cache[K, V]) giveBack(p *permit) {
	if p.used {
		return
	}
	c.origin.cancel(&p.attempt)
	c.rate.settle(0, p.rated)
	p.rated = 0
	p.shared.free()
	p.own.free()
}

// use begins the load of so many keys, which may be fewer than p is for.
func (c *Cache[K, V]) use(p *permit, keys int) {
	c.rate.settle(0, max(p.rated-keys, 0))
	p.rated, p.used = min(p.rated, keys), true
	c.ration.loads.Add(1)
	c.origin.start(&p.attempt)
}

// arrived starts the second for which a load counts against all rates.
func (c *Cache[K, V]) arrived(p *permit, flights []*flight[K, V]) {
	p.redeemed.Do(func() {
		c.rate.settle(p.rated, 0)
		redeem(flights...)
	})
}
