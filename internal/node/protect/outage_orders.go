package protect

import (
	"fmt"
	"slices"

	"github.com/ringcache/ringcache/internal/node/rulestore"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/protocol/protection"
)

// orderOutage answers RING OUTAGE, when the members that can be reached follow it.
func (s *Service) orderOutage(c service.Caller, words []string) (any, error) {
	order, err := protection.ParseOutageOrder(words)
	if err == nil {
		order.Keys, err = order.Keys.Permit(c)
	}
	if err != nil {
		return nil, err
	}

	if order.For > 0 {
		err = s.declare(order, order.Author(c.UserName()))
	} else {
		err = s.endOutages(order.Keys, order.Author(c.UserName()))
	}

	concerned := func(keys keypattern.Pattern) bool { return keys.Overlaps(order.Keys) && keys.VisibleTo(c) }
	return controlapi.Outages{Outages: s.describeOutages(concerned)}, err
}

// declare begins or extends an outage. It never shortens one, or a health check would cut planned maintenance short.
func (s *Service) declare(order protection.OutageOrder, author string) error {
	s.retireOutages()

	now := s.wallNow()
	next := declaration{SinceMS: now, AtMS: now, UntilMS: now + order.For.Milliseconds()}
	running := s.outages.all()
	extended := slices.IndexFunc(running, func(o *outage) bool { return o.keys == order.Keys })

	switch {
	case extended >= 0 && running[extended].ends >= s.o.Now()+order.For.Milliseconds():
		return nil
	case extended >= 0:
		next.SinceMS = running[extended].SinceMS
	case len(running) >= protection.MaxOutages:
		return fmt.Errorf("%d outages are declared, the limit; end some, or use a shorter prefix", protection.MaxOutages)
	}

	write := func(records []declaration, by rulestore.Author) ([]declaration, error) {
		next.Base = by.Record(order.Keys.String(), declared)
		return append(clearedAway(records, now), next), nil
	}

	return s.outages.shared.Change(author, write, func([]declaration) {
		if extended < 0 {
			s.o.Record(event.New(event.OutageDeclared, order.For.String()).By(author))
		}
	})
}

// clearedAway returns removals for the declarations that have run out, once there are many: the store bounds only
// removals. Each barely beats its declaration, and so loses to an extension that this node has not heard of.
func clearedAway(records []declaration, now int64) (removals []declaration) {
	if len(records) < protection.MaxOutages {
		return nil
	}

	for _, d := range records {
		if d.Rule != "" && d.UntilMS < now {
			removals = append(removals, declaration{Base: rulestore.Base{Keys: d.Keys, Stamp: d.Stamp + 1}})
		}
	}

	return removals
}

// endOutages ends all outages that a pattern covers.
func (s *Service) endOutages(keys keypattern.Pattern, author string) error {
	s.retireOutages()
	running := slices.ContainsFunc(s.outages.all(), func(o *outage) bool { return keys.Covers(o.keys) })

	write := func(records []declaration, by rulestore.Author) ([]declaration, error) {
		// The pattern itself is always ended, because its declaration may not have come here yet.
		removals := []declaration{{Base: by.Record(keys.String(), "")}}
		for _, d := range records {
			p, err := keypattern.Parse(d.Keys)
			if err == nil && d.Rule != "" && p != keys && keys.Covers(p) {
				removals = append(removals, declaration{Base: by.Record(d.Keys, "")})
			}
		}

		return removals, nil
	}

	return s.outages.shared.Change(author, write, func([]declaration) {
		if running {
			s.o.Record(event.New(event.OutageEnded).By(author))
		}
	})
}

// Outages returns the declared outages, the narrowest first. It asks no member.
func (s *Service) Outages() []controlapi.Outage {
	return s.describeOutages(func(keypattern.Pattern) bool { return true })
}

// describeOutages leaves out the outages and rules whose keys are not to be shown.
func (s *Service) describeOutages(shown func(keypattern.Pattern) bool) (list []controlapi.Outage) {
	for _, o := range s.outages.all() {
		if s.o.Now() >= o.ends || !shown(o.keys) {
			continue
		}

		row := controlapi.Outage{Keys: o.Keys, User: o.User, SinceMS: o.SinceMS, UntilMS: o.UntilMS}
		for _, r := range s.book.Load().all() {
			if o.reaches(r) && (shown(r.Pattern) || shown(r.Reach())) {
				row.Rules = append(row.Rules, r.record.Keys)
			}
		}

		list = append(list, row)
	}

	return list
}
