package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/examples/shortlink"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

// experiment is a card on the page: a kind of trouble and the protections against it.
type experiment struct {
	ID, Button, Text string
	Protections      []protection
	run              func(*demo, context.Context) (result, error)
}

// protection is a switch; options says what its ID turns off.
type protection struct{ ID, Label, Option string }

var experiments = []experiment{
	{"plain", "Rush a plain Redis client", "200 readers want a page that is not cached. Their code has no SDK: GET, then a query and SET after a miss.",
		[]protection{{"rule", "One rule in the cluster", pageRule}}, (*demo).plain},
	{"stop", "Stop the database", "The database stops for two seconds, while a plain Redis client reads 40 pages that have expired.",
		[]protection{{"grace", "Serve expired pages", "grace=10m when=outage"}}, (*demo).stopDatabase},
	{"viral", "Make links go viral", "10 links that are not cached get 20 visitors each, all at once.",
		[]protection{{"lease", "Load once for all instances", "leases"}}, (*demo).viral},
	{"missing", "Ask for links that do not exist", "A bot asks for 10 links that nobody has created, 20 times each.",
		[]protection{{"negative", "Remember what is missing", "NegativeTTL"}}, (*demo).missing},
	{"large", "Store a 3 MB value", "A file is stored and read 8 times. A node accepts 256 KiB per value.",
		[]protection{{"chunk", "Split large values", "Chunk"}}, (*demo).large},
	{"cut", "Cut the cache off", "The cache is gone until you reconnect it. 200 recent visitors return.",
		[]protection{
			{"serve-stale", "Answer from memory", "ServeStale"},
			{"rate-limited", "Ration queries", "RateLimited"},
		}, (*demo).cut},
	{"crawl", "Send a crawler", "It asks one instance for 1,000 links that are not cached, all at once.",
		[]protection{{"load-rate", "Limit queries on misses", "LoadRate"}}, (*demo).crawl},
	{"outage", "Fail the database", "Every query fails for a moment, just after 50 links have expired.",
		[]protection{{"stale-if-error", "Serve expired links", "StaleIfError"}}, (*demo).outage},
}

// conduct runs e and keeps its result under the setting of its switches, such as "on, off".
func (d *demo) conduct(ctx context.Context, e experiment) error {
	r, err := e.run(d, ctx)
	if err != nil {
		return err
	}
	var setting []string
	for _, p := range e.Protections {
		position := "on"
		if d.fleet.current.Load().off[p.ID] {
			position = "off"
		}
		setting = append(setting, position)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	results := map[string]result{} // a copy, because responses may be reading the old one
	maps.Copy(results, d.results[e.ID])
	results[strings.Join(setting, ", ")] = r
	d.results[e.ID] = results
	return nil
}

func (d *demo) viral(ctx context.Context) (result, error) {
	codes, err := d.uncached(ctx, 1000, 10)
	if err != nil {
		return result{}, err
	}
	return burst(ctx, 20*len(codes), 1, func(ctx context.Context, visitor, _ int) error {
		return d.visit(ctx, visitor, codes[visitor/20])
	}), nil
}

func (d *demo) missing(ctx context.Context) (result, error) {
	prefix := rand.Text()
	return burst(ctx, 10, 20, func(ctx context.Context, visitor, round int) error {
		return d.visit(ctx, round, prefix+strconv.Itoa(visitor))
	}), nil
}

func (d *demo) large(ctx context.Context) (result, error) {
	data := make([]byte, 3_000_000)
	rand.Read(data) // so that compression cannot help
	if err := d.fleet.service(0).PutFile(ctx, "large", data); err != nil {
		return result{}, err
	}
	return burst(ctx, 1, 8, func(ctx context.Context, _, round int) error {
		got, err := d.fleet.service(round).File(ctx, "large")
		if err == nil && !bytes.Equal(got, data) {
			return errors.New("the file differs")
		}
		return err
	}), nil
}

func (d *demo) cut(ctx context.Context) (result, error) {
	visitAll := func(ctx context.Context) result {
		return burst(ctx, 200, 1, func(ctx context.Context, visitor, _ int) error {
			return d.visit(ctx, visitor, strconv.Itoa(2000+visitor))
		})
	}
	// They become recent visitors first. The limits on queries may call for several tries.
	err := proc.PollEach(ctx, 250*time.Millisecond, time.Minute, func(ctx context.Context) error {
		if r := visitAll(ctx); r.unanswered() > 0 {
			return fmt.Errorf("%d visits fail even before the cut", r.unanswered())
		}
		return nil
	})
	if err != nil {
		return result{}, err
	}
	d.fleet.network.setCut(true)
	return visitAll(ctx), nil
}

func (d *demo) crawl(ctx context.Context) (result, error) {
	codes, err := d.uncached(ctx, 3000, 1000)
	if err != nil {
		return result{}, err
	}
	return burst(ctx, len(codes), 1, func(ctx context.Context, visitor, _ int) error {
		return d.visit(ctx, 0, codes[visitor])
	}), nil
}

func (d *demo) outage(ctx context.Context) (result, error) {
	// Cache the links with a short TTL, to save waiting for them to expire.
	o := options(d.fleet.current.Load().off).Links
	o.TTL, o.Loader = 50*time.Millisecond, client.LoaderFunc[string, string](d.db.SQLite.Link)
	shortLived, err := client.NewCache(d.cluster.admin, o)
	if err != nil {
		return result{}, err
	}
	codes := linkCodes(4000, 50)
	prepared := burst(ctx, len(codes), 1, func(ctx context.Context, visitor, _ int) error {
		_, err := shortLived.Refresh(ctx, codes[visitor])
		return err
	})
	if prepared.unanswered() > 0 {
		return result{}, fmt.Errorf("%d links could not be cached; try again", prepared.unanswered())
	}
	if err := proc.Pause(ctx, 4*o.TTL); err != nil {
		return result{}, err
	}
	d.db.down.Store(true)
	defer d.db.down.Store(false)
	return burst(ctx, len(codes), 1, func(ctx context.Context, visitor, _ int) error {
		return d.visit(ctx, visitor, codes[visitor])
	}), nil
}

func (d *demo) visit(ctx context.Context, instance int, code string) error {
	_, err := d.fleet.service(instance).Resolve(ctx, code)
	return err
}

// uncached removes n links from the cache and returns their codes.
func (d *demo) uncached(ctx context.Context, first, n int) ([]string, error) {
	links, err := client.NewCache(d.cluster.admin, shortlink.DefaultOptions().Links)
	if err != nil {
		return nil, err
	}
	codes := linkCodes(first, n)
	return codes, links.Invalidate(ctx, codes...)
}

func linkCodes(first, n int) (codes []string) {
	for i := range n {
		codes = append(codes, strconv.Itoa(first+i))
	}
	return codes
}
