package rulestore

import (
	"fmt"
	"slices"
	"sync"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// Setting is the rules of one kind in this node's configuration. A command's rule for the same keys
// replaces a configured one until a command removes it.
//
// Configured rules never enter the shared map. They have no time of writing, so a node that came back
// with an old file would undo later changes, and deleting a line would remove nothing.
type Setting[T any] struct {
	Name  string
	Rules []T
	// Keys identifies a rule, as in its record. Text spells it for the setting.
	Keys, Text func(T) string
	Catalog    *Catalog
}

// Beside returns the configured rules that apply beside those of commands.
func (s Setting[T]) Beside(commanded []T) (left []T) {
	taken := setOf(commanded, s.Keys)
	for _, r := range s.Rules {
		if keys := s.Keys(r); !taken[keys] {
			taken[keys] = true
			left = append(left, r)
		}
	}

	return left
}

// NothingToRemove returns the error for the removal of a rule that no command has set.
func (s Setting[T]) NothingToRemove(keys string) error {
	if setOf(s.Rules, s.Keys)[keys] {
		return fmt.Errorf("the rule for %.200s comes from the setting %s; remove it there, and restart the nodes", keys, s.Name)
	}

	return fmt.Errorf("no rule was set for exactly %.200s", keys)
}

// Publish tells the catalog which rules have come of the configured and the commanded ones.
func (s Setting[T]) Publish(commanded, inForce []T) {
	list := controlapi.Rules{Setting: s.Name}

	byCommand := setOf(commanded, s.Keys)
	byConfig := setOf(s.Rules, s.Keys)
	for _, r := range inForce {
		origin := controlapi.RuleByDefault
		if byCommand[s.Keys(r)] {
			origin = controlapi.RuleByCommand
		} else if byConfig[s.Keys(r)] {
			origin = controlapi.RuleByConfig
		}
		list.Rules = append(list.Rules, controlapi.Rule{Text: s.Text(r), Origin: origin})
	}

	applies := setOf(inForce, s.Text)
	addOverruled := func(written []T, origin string) {
		for _, r := range written {
			if text := s.Text(r); !applies[text] {
				list.Overruled = append(list.Overruled, controlapi.Rule{Text: text, Origin: origin})
			}
		}
	}
	addOverruled(s.Rules, controlapi.RuleByConfig)
	addOverruled(commanded, controlapi.RuleByCommand)

	s.Catalog.put(list, list.Summary())
}

func setOf[T any](rules []T, word func(T) string) map[string]bool {
	set := make(map[string]bool, len(rules))
	for _, r := range rules {
		set[word(r)] = true
	}
	return set
}

// Catalog has the rules of all kinds that a node follows, as text. The zero value is empty.
type Catalog struct {
	mu        sync.Mutex
	kinds     []controlapi.Rules
	summaries []controlapi.RulesSummary // of kinds
}

func (c *Catalog) put(list controlapi.Rules, summary controlapi.RulesSummary) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if i := slices.IndexFunc(c.kinds, func(k controlapi.Rules) bool { return k.Setting == list.Setting }); i >= 0 {
		c.kinds[i] = list
		c.summaries[i] = summary
	} else {
		c.kinds = append(c.kinds, list)
		c.summaries = append(c.summaries, summary)
	}
}

// All returns the kinds in the order in which they were opened. Their lists must not be written.
func (c *Catalog) All() []controlapi.Rules {
	c.mu.Lock()
	defer c.mu.Unlock()

	return slices.Clone(c.kinds)
}

// Summaries returns what stands for each kind among a member's figures.
func (c *Catalog) Summaries() []controlapi.RulesSummary {
	c.mu.Lock()
	defer c.mu.Unlock()

	return slices.Clone(c.summaries)
}
