package hotspot

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/cluster/lww"
	"github.com/ringcache/ringcache/internal/node/control"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
)

// ruleBook holds the cluster's rules.
type ruleBook struct {
	shared   *lww.Map[record]
	applying sync.Mutex
	inForce  atomic.Pointer[[]hotkey.Rule] // with those of the configuration
}

func (s *Service) openRules() {
	s.rules.shared = lww.Open(s.o.Shared, ruleSchema(), s.applyRules)
	s.applyRules()
}

// applyRules hands the current rules to all trackers.
func (s *Service) applyRules() {
	s.rules.applying.Lock()
	defer s.rules.applying.Unlock()
	_, rules := live(s.rules.shared.Records())
	rules = s.withConfigured(rules)
	s.rules.inForce.Store(&rules)
	for _, t := range s.trackers() {
		t.SetRules(rules)
	}
}

// withConfigured adds the rules of the configuration to the cluster's, each before any wider one: a
// program may depend on its "never". The cluster's rule for the very same keys wins.
func (s *Service) withConfigured(shared []hotkey.Rule) []hotkey.Rule {
	rules := slices.Clone(shared)
	for _, r := range s.o.Rules {
		if !slices.ContainsFunc(shared, func(o hotkey.Rule) bool { return o.Pattern == r.Pattern }) {
			rules, _ = insertRule(rules, r, 0)
		}
	}
	return rules
}

// place is insertRule for a position as listings show it, which counts configured rules too.
func (s *Service) place(shared []hotkey.Rule, r hotkey.Rule, position int) (_ []hotkey.Rule, index int) {
	configured := 0
	for i, o := range s.withConfigured(shared) {
		configured += one(i+1 < position && !slices.Contains(shared, o))
	}
	return insertRule(shared, r, position-configured)
}

// editRules replaces the cluster's rules by what edit makes of them, and returns when the members
// that can be reached follow them.
func (s *Service) editRules(c Client, edit func([]hotkey.Rule) ([]hotkey.Rule, error)) (err error) {
	var news []record
	now := s.o.Now().UnixMilli()
	s.rules.shared.Write(func(records []record, stamp uint64) []record {
		old, rules := live(records)
		if rules, err = edit(rules); err == nil && len(rules) > max(hotkey.MaxRules, len(old)) {
			err = fmt.Errorf("there are %d rules, the limit; remove some, or use prefixes", hotkey.MaxRules)
		}
		if err == nil {
			news = difference(old, rules, record{Stamp: stamp, Writer: s.o.ID.String(), User: event.Printable(c.UserName()), AtMS: now})
		}
		return news
	})
	if len(news) == 0 {
		return err
	}
	for _, r := range news {
		what := "rule-set"
		if r.Rule == "" {
			what = "rule-removed"
		}
		s.journal.log(controlapi.HotAction{AtMS: now, What: what, Key: r.Keys, Rule: r.Rule, User: c.UserName()})
	}
	s.o.Node.Record(event.New(event.HotKeyRules, len(news)).By(c.UserName()))
	s.applyRules()
	s.rules.shared.Sync()
	return nil
}

// permit refuses a user who may not read the keys that an order is about.
func permit(c Client, p hotkey.Pattern) error {
	if !c.MayRead(p.Key) || p.Prefix && !c.MayRead(p.Key+"\x00") {
		return fmt.Errorf("this user has no permissions to access the keys %.200s", p)
	}
	return nil
}

// sees reports whether a user is told of the rule for a pattern.
func sees(c Client, p hotkey.Pattern) bool {
	return p == hotkey.Pattern{Prefix: true} || c.MayRead(p.Key)
}

// checkPlace is hotkey.CheckPlace, but names no rule that the user does not see.
func checkPlace(c Client, rules []hotkey.Rule, index int) error {
	if hotkey.CheckPlace(rules, index) == nil {
		return nil
	}
	hidden := func(r hotkey.Rule) bool { return r != rules[index] && !sees(c, r.Pattern) }
	seen := slices.DeleteFunc(slices.Clone(rules), hidden)
	return cmp.Or(hotkey.CheckPlace(seen, slices.Index(seen, rules[index])),
		errors.New("at this position the rule conflicts with one for keys that this user may not read; leave the position out"))
}

func (s *Service) setRule(c Client, r hotkey.Rule, position int) error {
	return s.editRules(c, func(rules []hotkey.Rule) ([]hotkey.Rule, error) {
		rules, index := s.place(rules, r, position)
		return rules, cmp.Or(permit(c, r.Pattern), checkPlace(c, rules, index))
	})
}

// removeRule removes the rule for a pattern, if it has the given mode or that is "".
func (s *Service) removeRule(c Client, p hotkey.Pattern, mode hotkey.Mode) error {
	return s.editRules(c, func(rules []hotkey.Rule) ([]hotkey.Rule, error) {
		if err := permit(c, p); err != nil {
			return nil, err
		}
		i := slices.IndexFunc(rules, func(r hotkey.Rule) bool { return r.Pattern == p && (mode == "" || r.Mode == mode) })
		if i >= 0 {
			return slices.Delete(rules, i, i+1), nil
		}
		fits, i := hotkey.Match(s.withConfigured(rules), p.Key)
		if !sees(c, fits.Pattern) {
			return nil, fmt.Errorf("no %s was set for exactly %.200s; it falls under rule %d", cmp.Or(mode, "rule"), p, i+1)
		}
		return nil, fmt.Errorf("no %s was set for exactly %.200s; it falls under rule %d (%.200s, origin: %s)",
			cmp.Or(mode, "rule"), p, i+1, fits, s.origin(fits, rules))
	})
}

// origin says where a rule comes from, given the cluster's.
func (s *Service) origin(r hotkey.Rule, shared []hotkey.Rule) string {
	switch {
	case slices.Contains(shared, r):
		return "cluster"
	case slices.Contains(s.o.Rules, r):
		return "configuration"
	}
	return "default"
}

// placedRule reads <rule> [<position>].
func placedRule(args []string) (r hotkey.Rule, position int, err error) {
	if len(args) > 1 {
		if position, err = strconv.Atoi(args[1]); err != nil || position < 1 || len(args) > 2 {
			return r, 0, errors.New(`give the rule as one argument, such as "sku:* ask", and then at most a position from 1`)
		}
	}
	r, err = hotkey.ParseRule(args[0])
	return r, position, err
}

// changeRules answers RING HOT RULE <verb> <argument>...
func (s *Service) changeRules(c Client, verb string, args []string) error {
	switch {
	case verb == "SET":
		r, position, err := placedRule(args)
		if err != nil {
			return err
		}
		return s.setRule(c, r, position)
	case verb == "REMOVE" && len(args) == 1:
		p, err := hotkey.ParsePattern(args[0])
		if err != nil {
			return err
		}
		return s.removeRule(c, p, "")
	case verb == "LOAD" && len(args) == 1:
		rules, err := hotkey.ParseRules(args[0])
		return s.editRules(c, func([]hotkey.Rule) ([]hotkey.Rule, error) {
			return rules, cmp.Or(permit(c, hotkey.Pattern{Prefix: true}), err)
		})
	}
	return errOrder
}

var errOrder = errors.New("syntax error; RING HOT takes APPROVE, COOL, PIN, UNPIN or NEVER with a key, " +
	"or RULE SET rule [position], RULE REMOVE keys or RULE LOAD rules")

// order answers RING HOT.
func (s *Service) order(c Client, args []string) (any, error) {
	if len(args) == 0 {
		return s.question(c, nil)
	}
	verb := strings.ToUpper(args[0])
	if verb == "RULE" && len(args) > 2 {
		return nil, s.changeRules(c, strings.ToUpper(args[1]), args[2:])
	}
	if len(args) != 2 || !slices.Contains([]string{"APPROVE", "COOL", "PIN", "UNPIN", "NEVER"}, verb) {
		return nil, errOrder
	}
	p, err := hotkey.ParsePattern(args[1])
	if err = cmp.Or(err, permit(c, p)); err != nil {
		return nil, err
	}
	switch verb {
	case "PIN", "NEVER":
		return nil, s.setRule(c, hotkey.NewRule(p, hotkey.Mode(strings.ToLower(verb))), 0)
	case "UNPIN":
		return nil, s.removeRule(c, p, hotkey.Pin)
	}
	if p.Prefix {
		return nil, fmt.Errorf("%s takes one key; set a rule for a prefix", verb)
	}
	return nil, s.decideEverywhere(verb, p.Key, c.UserName())
}

// decision is a member's answer to APPROVE or COOL.
type decision struct {
	Hot   bool   `json:"hot"`
	Fault string `json:"fault"`
}

// decideEverywhere asks all members, since the key may be in a foreign cache.
func (s *Service) decideEverywhere(verb, key, user string) error {
	answers, silent := control.Gather[decision](s.o.Control, peerTopic, verb, key, user)
	switch i := slices.IndexFunc(answers, func(d decision) bool { return d.Hot }); {
	case i < 0 && len(silent) > 0:
		return fmt.Errorf("%.200s is not hot on the members that answered; %s did not", hotkey.Quote(key), silent[0])
	case i < 0:
		return fmt.Errorf("%.200s is not hot; pin and never apply to any key", hotkey.Quote(key))
	case answers[i].Fault != "":
		return errors.New(answers[i].Fault)
	}
	return nil
}

func (s *Service) decide(key string, relieve bool, user string) (d decision) {
	for _, t := range s.trackers() {
		hot, err := t.Decide(key, relieve, user)
		d.Hot = d.Hot || hot
		if err != nil {
			d.Fault = err.Error()
		}
	}
	return d
}
