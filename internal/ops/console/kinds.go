package console

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
)

// kind is a change that the console can make.
type kind struct {
	ring, cli string // the RING command and the ringcache command, without arguments
	args      int
	// anyView is for the changes that steer a running move, whose every step is a new View.
	anyView bool
	prepare func(*planner) error // says what it would do, and how to undo it
	// deletes stands in place of ring and cli: the command that the user needs for the keys.
	deletes command.ID
}

const (
	setRule    = "hotkeys rule set"
	removeRule = "hotkeys rule remove"
	maxListed  = 128 // moves, nodes or keys in a proposal
)

var kinds = map[string]kind{
	"weight":      {ring: "WEIGHT", cli: "cluster weight", args: 2, prepare: (*planner).weight},
	"drain":       {ring: "DRAIN", cli: "cluster drain", args: 1, prepare: (*planner).drain},
	"pin":         {ring: "PIN", cli: "cluster pin", args: 2, prepare: (*planner).pins},
	"unpin":       {ring: "UNPIN", cli: "cluster unpin", args: 1, prepare: (*planner).pins},
	"pause":       {ring: "MIGRATE PAUSE", cli: "migrate pause", anyView: true, prepare: undoneBy("migrate resume")},
	"resume":      {ring: "MIGRATE RESUME", cli: "migrate resume", anyView: true, prepare: undoneBy("migrate pause")},
	"rate":        {ring: "MIGRATE RATE", cli: "migrate rate", args: 2, anyView: true, prepare: (*planner).rate},
	"hot-approve": {ring: "HOT APPROVE", cli: "hotkeys approve", args: 1, prepare: hotKey("hotkeys cool")},
	"hot-cool":    {ring: "HOT COOL", cli: "hotkeys cool", args: 1, prepare: hotKey("hotkeys approve")},
	"hot-pin":     {ring: "HOT PIN", cli: "hotkeys pin", args: 1, prepare: hotKey("hotkeys unpin")},
	"hot-unpin":   {ring: "HOT UNPIN", cli: "hotkeys unpin", args: 1, prepare: hotKey("hotkeys pin")},
	"hot-never":   {ring: "HOT NEVER", cli: "hotkeys never", args: 1, prepare: hotKey(removeRule)},
	"rule-set":    {ring: "HOT RULE SET", cli: setRule, args: 2, prepare: (*planner).setRule},
	"rule-remove": {ring: "HOT RULE REMOVE", cli: removeRule, args: 1, prepare: (*planner).removeRule},

	"protect-set":    {ring: "PROTECT SET", cli: setProtection, args: 1, anyView: true, prepare: (*planner).setProtection},
	"protect-remove": {ring: "PROTECT REMOVE", cli: removeProtection, args: 1, anyView: true, prepare: (*planner).removeProtection},

	"outage":     {ring: declareOutage, cli: outageCommand, args: 2, anyView: true, prepare: (*planner).declareOutage},
	"outage-end": {ring: "OUTAGE END KEYS", cli: outageCommand, args: 1, anyView: true, prepare: (*planner).endOutage},

	"delete-key":    {deletes: command.Del, args: 2, anyView: true, prepare: (*planner).deleteKey},
	"delete-prefix": {deletes: command.DelPrefix, args: 2, anyView: true, prepare: (*planner).deletePrefix},

	"scan": {ring: "BIGKEYS SCAN", cli: "bigkeys", anyView: true, prepare: func(*planner) error { return nil }},
}

func (k kind) words(args []string) []string {
	if k.cli == setRule && args[1] == "" { // the node picks the position
		args = args[:1]
	}
	if k.ring == declareOutage {
		args = []string{args[1], "KEYS", args[0]}
	}
	return append(strings.Fields(k.ring), args...)
}

func (k kind) movesSlots() bool {
	return strings.HasPrefix(k.cli, "cluster") || strings.HasPrefix(k.cli, "migrate")
}

func undoneBy(command string) func(*planner) error {
	return func(p *planner) error {
		p.undo(command)
		return nil
	}
}

// moves asks what the change would move.
func (p *planner) moves(change string) error {
	plan := new(controlapi.Plan)
	err := p.ask(plan, append([]string{"PLAN", change}, p.Args...)...)
	plan.Nodes = slices.DeleteFunc(plan.Nodes, func(n controlapi.PlanNode) bool { return n.SlotsBefore == n.SlotsAfter })
	plan.Moves, plan.Nodes = plan.Moves[:min(len(plan.Moves), maxListed)], plan.Nodes[:min(len(plan.Nodes), maxListed)]
	p.Plan = plan
	return err
}

// member is the one that the first argument names.
func (p *planner) member() (controlapi.Holder, error) {
	for _, m := range p.layout.Members {
		if m.Addr == p.Args[0] || m.ID == p.Args[0] {
			return m, nil
		}
	}
	return controlapi.Holder{}, invalid("no member has the address or ID %.64q", p.Args[0])
}

func (p *planner) weight() error {
	m, err := p.member()
	if err != nil {
		return err
	}
	p.undo("cluster weight", m.Addr, fmt.Sprint(m.Weight))
	return p.moves("WEIGHT")
}

func (p *planner) drain() error {
	m, err := p.member()
	if err != nil {
		return err
	}
	p.Name = m.Addr
	return p.moves("REMOVE")
}

// pins plans a pin or its removal. Undoing either restores the pins that the range had.
func (p *planner) pins() error {
	if p.Kind == "pin" {
		p.undo("cluster unpin", p.Args[0])
	}
	var first, last int
	if n, _ := fmt.Sscanf(p.Args[0], "%d-%d", &first, &last); n < 2 { // the node checks the range
		last = first
	}
	for _, run := range p.layout.Pins {
		if from, to := max(first, run.First), min(last, run.Last); from <= to {
			p.undo("cluster pin", fmt.Sprintf("%d-%d", from, to), run.Addr)
		}
	}
	return p.moves(p.Kind)
}

func (p *planner) rate() error {
	for _, a := range p.Args {
		if n, err := strconv.ParseInt(a, 10, 64); a != "auto" && (err != nil || n < 1) {
			return invalid("the rate %.20q must be a whole number above 0", a)
		}
	}
	p.undo("migrate rate", limitText(p.layout.KeysLimit, controlapi.NoKeysLimit), limitText(p.layout.BytesLimit, controlapi.NoBytesLimit))
	return nil
}

func limitText(limit, none int) string {
	if limit == none {
		return "auto"
	}

	return strconv.Itoa(limit)
}

func hotKey(undo string) func(*planner) error {
	return func(p *planner) error {
		pattern, err := keypattern.Parse(p.Args[0])
		if err != nil {
			return invalid("%v", err)
		}
		p.Args[0] = pattern.String() // as the lists spell it, and harmless in a terminal
		var hot controlapi.Hot
		err = p.ask(&hot, "HOTKEYS")
		if i := slices.IndexFunc(hot.Keys, func(k controlapi.HotKey) bool { return k.Key == p.Args[0] }); i >= 0 {
			p.Key = &hot.Keys[i]
		}
		if err == nil && p.Kind != "hot-approve" && p.Kind != "hot-cool" { // the others replace the key's rule
			err = p.restoreRule(p.meant(p.Args[0]))
		}
		if len(p.Undo) == 0 {
			p.undo(undo, p.Args[0])
		}
		return err
	}
}

// meant returns the keys that this user's order is about. The node adds the database of a user who has only one.
func (p *planner) meant(keys string) string {
	var trial controlapi.HotTrial
	if err := p.ask(&trial, "HOTKEYS", "TRY", keys+" never"); err != nil {
		return keys // the order itself will say why
	}
	return trial.Rule.Keys
}

// restoreRule adds the command that brings back the present rule for these keys, if one was set.
func (p *planner) restoreRule(keys string) error {
	var hot controlapi.Hot
	err := p.ask(&hot, "HOTKEYS")
	for _, r := range hot.Rules {
		if r.Keys == keys && r.Origin == "cluster" {
			p.undo(setRule, r.Text, strconv.Itoa(r.Position))
		}
	}
	return err
}

func (p *planner) setRule() error {
	p.Trial = new(controlapi.HotTrial)
	if err := p.ask(p.Trial, append([]string{"HOTKEYS", "TRY", p.Args[0]}, strings.Fields(p.Args[1])...)...); err != nil {
		return err
	}
	p.Trial.Keys = p.Trial.Keys[:min(len(p.Trial.Keys), maxListed)]
	err := p.restoreRule(p.Trial.Rule.Keys)
	if len(p.Undo) == 0 {
		p.undo(removeRule, p.Trial.Rule.Keys)
	}
	return err
}

func (p *planner) removeRule() error {
	err := p.restoreRule(p.Args[0])
	if err == nil && len(p.Undo) == 0 {
		err = invalid("no rule for %.200s has been set at run time", p.Args[0])
	}
	return err
}
