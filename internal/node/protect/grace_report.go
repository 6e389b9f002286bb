package protect

import (
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/protection"
)

// Grace hides an outage from the application, so this file shows it to the operator.

// graceTopic is a small part of figuresTopic.
var graceTopic = peer.Topic[peer.None, []ruleInGrace]{Name: "PROTECT-GRACE"}

type ruleInGrace struct {
	Keys  string           `json:"keys"`
	Grace controlapi.Grace `json:"grace"`
}

func (s *Service) graceFigures() (all []ruleInGrace) {
	for _, r := range s.book.Load().all() {
		if state := s.graceOf(r, s.o.Now()); state.SinceMS != 0 {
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

// ungraced lists the shapes that a rule with grace would do nothing for.
func (all uses) ungraced(r protection.Rule) (list []string) {
	for _, u := range all.under(r.Pattern) {
		if r.Grace > 0 && !u.getsGrace() {
			list = append(list, all.nameOf(u, r.Pattern))
		}
	}

	slices.Sort(list)
	return slices.Compact(list)
}

// graced lists the shapes whose expired values a rule would serve, those that may be logins first.
func (all uses) graced(r protection.Rule) (list []controlapi.GracedKeys) {
	for _, u := range all.under(r.Pattern) {
		if r.Grace > 0 && u.getsGrace() {
			list = append(list, controlapi.GracedKeys{Keys: all.nameOf(u, r.Pattern), Unsure: u.hasToken() || u.use() == controlapi.UseLogin})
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

	return slices.Compact(list)
}
