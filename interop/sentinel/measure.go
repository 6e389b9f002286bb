package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

// margin is how long the application runs before and after an event.
const margin = time.Second

// row is the outcome of one event on one system.
type row struct {
	system string
	event  string
	*tally

	keys         int64 // before the event
	sampled      int
	absent       int // of those, at the end
	lostSampled  int // absent, or missed meanwhile
	lostSessions int
	length       time.Duration
	cpu          time.Duration
	resident     int64 // bytes of all servers, afterwards
}

// run is one deployment, which goes through all events.
type run struct {
	o       *options
	site    *site
	content *content
	app     *application
}

// measure returns the rows of those events that came to an end.
func measure(ctx context.Context, o *options, system string, valueSize int, progress io.Writer) (rows []row, err error) {
	began := time.Now()
	say := func(text string) {
		fmt.Fprintf(progress, "%s, %d B, after %.0f s: %s\n", system, valueSize, time.Since(began).Seconds(), text)
	}

	s, err := openSite(ctx, o, system, valueSize)
	if err != nil {
		return nil, err
	}
	defer s.close()

	r := run{o: o, site: s, content: newContent(valueSize)}
	if err := s.settle(ctx); err != nil {
		return nil, err
	}
	if err := s.withPrimary(ctx, func(primary *redis.Client) error { return r.content.fill(ctx, primary) }); err != nil {
		return nil, err
	}
	say(fmt.Sprint("full with ", r.content.rows, " rows"))

	if r.app, err = newApplication(s.client, r.content, o); err != nil {
		return nil, err
	}

	for _, event := range o.events {
		outcome := row{system: system, event: event, tally: newTally(o.timeout)}
		if err := r.measureEvent(ctx, &outcome); err != nil {
			return rows, fmt.Errorf("%s: %w", event, errors.Join(err, s.Ended()))
		}

		rows = append(rows, outcome)
		say(fmt.Sprintf("%s %d keys missed, %d of %d sampled keys absent.%s",
			outcome.line(), len(outcome.missed), outcome.absent, outcome.sampled, outcome.commonestError()))
	}

	return rows, s.Ended()
}

func (r *run) measureEvent(ctx context.Context, outcome *row) error {
	sample, sessions, err := r.prepare(ctx, outcome)
	if err != nil {
		return err
	}

	if err := r.underLoad(ctx, outcome); err != nil {
		return err
	}
	sessions = append(sessions, outcome.logins...)

	return r.site.withPrimary(ctx, func(primary *redis.Client) error {
		rowsLeft, rowsErr := present(ctx, primary, sample)
		sessionsLeft, sessionsErr := present(ctx, primary, sessions)

		outcome.sampled = len(sample)
		outcome.absent = len(sample) - len(rowsLeft)
		outcome.lostSampled = len(sample) - outcome.kept(rowsLeft)
		outcome.lostSessions = len(sessions) - outcome.kept(sessionsLeft)

		return errors.Join(rowsErr, sessionsErr)
	})
}

// prepare makes up for what earlier events have lost, and returns the keys that should outlast this one.
func (r *run) prepare(ctx context.Context, outcome *row) (sample, sessions []string, err error) {
	err = r.site.withPrimary(ctx, func(primary *redis.Client) error {
		if err := r.content.fill(ctx, primary); err != nil {
			return err
		}
		if sessions, err = r.content.logIn(ctx, primary, r.o.sessions); err != nil {
			return err
		}
		if err := r.site.settle(ctx); err != nil {
			return err
		}

		if outcome.keys, err = primary.DBSize(ctx).Result(); err != nil {
			return err
		}

		// LRU may have evicted some already, which is no loss of the event.
		if sessions, err = present(ctx, primary, sessions); err != nil {
			return err
		}
		sample, err = present(ctx, primary, r.content.sample())

		return err
	})

	return sample, sessions, err
}

func (r *run) underLoad(ctx context.Context, outcome *row) error {
	cpuBefore, err := r.site.AllCPU()
	if err != nil {
		return err
	}
	began := time.Now()

	stop := r.app.start(ctx, outcome.tally)
	err = errors.Join(proc.Pause(ctx, margin), r.site.undergo(ctx, r.o, outcome.event), proc.Pause(ctx, margin))
	stop()
	if err != nil {
		return err
	}

	cpuAfter, err := r.site.AllCPU()
	outcome.cpu = cpuAfter - cpuBefore
	outcome.length = time.Since(began)
	outcome.resident = r.site.Usage().Resident

	return err
}
