package protect

import (
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/protocol/protection"
)

// Grace hides an outage from the application, so this file shows it to the operator. It also notices the
// slow database that calls for grace.

const (
	// Loads have slowed down if those of the last slowSpan ms take slowFactor times the usual, and leastSlow ms.
	slowSpan   = 20_000
	slowFactor = 3
	leastSlow  = 500
	// leastTimed is how many loads either time needs.
	leastTimed = 5

	offeredGrace = 10 * time.Minute
)

// graceTopic is a small part of figuresTopic.
var graceTopic = peer.Topic[peer.None, []ruleInGrace]{Name: "PROTECT-GRACE"}

type ruleInGrace struct {
	Keys  string           `json:"keys"`
	Grace controlapi.Grace `json:"grace"`
}

func (s *Service) graceFigures() (all []ruleInGrace) {
	for _, r := range s.book.Load().all() {
		if state := r.pace.state(s.o.Now()); state.SinceMS != 0 {
			all = append(all, ruleInGrace{r.record.Keys, state})
		}
	}

	return all
}

// InGrace returns the rules under which some member serves expired values. It may wait for members.
func (s *Service) InGrace() (rules []controlapi.ProtectRule) {
	b := s.book.Load()
	if b.longestGrace() == 0 {
		return nil
	}

	members, _ := graceTopic.Gather(s.o.Members, peer.None{})
	states := slices.Concat(members...)

	for _, r := range b.all() {
		row := controlapi.ProtectRule{Keys: r.record.Keys, Rule: r.Rule.String()}
		for _, state := range states {
			if state.Keys == row.Keys {
				row.Grace.Add(state.Grace)
			}
		}

		if row.Grace.SinceMS != 0 {
			rules = append(rules, row)
		}
	}

	return rules
}

func (u *usage) hasToken() bool {
	return strings.Contains(u.Shape, longID) || strings.HasSuffix(u.Shape, anyRest)
}

// graced lists the shapes whose expired values a rule would serve, those that may be logins first.
func (all uses) graced(r protection.Rule) (list []controlapi.GracedKeys) {
	for _, u := range all.under(r.Pattern) {
		if r.Grace > 0 && u.use() == "" {
			list = append(list, controlapi.GracedKeys{Keys: all.nameOf(u, r.Pattern), Unsure: u.hasToken()})
		}
	}

	slices.SortFunc(list, func(a, b controlapi.GracedKeys) int {
		switch {
		case a.Unsure == b.Unsure:
			return strings.Compare(a.Keys, b.Keys)
		case a.Unsure:
			return -1
		}
		return 1
	})

	list = slices.Compact(list)
	return list[:min(len(list), maxOthers)]
}

// slowdownOf compares the latest loads with earlier ones. Many of those may be slow already, so their
// lower quartile stands for the usual.
func slowdownOf(episodes []episode, now int64) controlapi.Slowdown {
	var earlier, latest []int64
	for _, e := range episodes {
		switch {
		case e.stored == 0 || e.missed == 0:
		case now-e.stored > slowSpan:
			earlier = append(earlier, e.took())
		default:
			latest = append(latest, e.took())
		}
	}

	if min(len(earlier), len(latest)) < leastTimed {
		return controlapi.Slowdown{}
	}

	slices.Sort(earlier)
	slices.Sort(latest)

	// Where quick and slow queries are always mixed, the quick ones must have slowed down too.
	d := controlapi.Slowdown{UsualMS: earlier[len(earlier)/4], NowMS: latest[len(latest)/4]}
	if d.NowMS < max(slowFactor*d.UsualMS, leastSlow) {
		return controlapi.Slowdown{}
	}

	return d
}

// offerGrace adds the rule to try to the slowdown of some keys, unless they have grace or are exempt.
func offerGrace(d controlapi.Slowdown, p keypattern.Pattern, b *book) controlapi.Slowdown {
	offer := protection.Rule{Pattern: p}
	current := b.covering(p)
	if current != nil {
		offer = current.Rule
		offer.Pattern = p
	}

	if d.NowMS == 0 || offer.Grace > 0 || (current != nil && current.Exempts()) {
		return controlapi.Slowdown{}
	}

	if offer.Collapse == 0 {
		offer.Collapse = atLeast(4*millis(d.UsualMS), 500*time.Millisecond)
	}

	offer.Grace = offeredGrace
	d.Offer = offer.String()
	return d
}
