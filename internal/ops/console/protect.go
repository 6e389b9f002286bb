package console

import (
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/protection"
)

// The changes of the rules that protect the database.
const (
	setProtection    = "protect rule set"
	removeProtection = "protect rule remove"
)

// restoreProtection adds the command that brings back the present rule for these keys, if a command has set it.
func (p *planner) restoreProtection(keys string) error {
	var now controlapi.Protection
	err := p.ask(&now, "PROTECTION")
	for _, r := range now.Rules {
		if r.Keys == keys && r.Origin != controlapi.RuleByConfig {
			p.undo(setProtection, r.Rule)
		}
	}
	return err
}

func (p *planner) setProtection() error {
	rule, err := protection.ParseRule(p.Args[0])
	if err != nil {
		return invalid("%v", err)
	}
	p.Args[0], p.Protection = rule.String(), new(controlapi.ProtectTrial)
	if err := p.ask(p.Protection, "PROTECTION", "TRY", p.Args[0]); err != nil {
		return err
	}
	err = p.restoreProtection(rule.Pattern.String())
	if len(p.Undo) == 0 {
		p.undo(removeProtection, rule.Pattern.String())
	}
	return err
}

func (p *planner) removeProtection() error {
	err := p.restoreProtection(p.Args[0])
	if err == nil && len(p.Undo) == 0 {
		err = invalid("no rule for %.200s has been set at run time", p.Args[0])
	}
	return err
}
