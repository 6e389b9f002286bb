package controlapi

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
)

// The settings that hold rules about keys.
const (
	SettingClasses  = "key-classes"
	SettingProtect  = "protect-rules"
	SettingCompress = "compress"
	SettingHotKeys  = "hotkey-rules"
)

// Where a rule comes from.
const (
	RuleByCommand = "cluster"
	RuleByConfig  = "config"
	RuleByDefault = "default" // the stock class
)

// Rules are those of one kind that a member follows. RING RULES returns them for each kind.
type Rules struct {
	Setting string `json:"setting"`
	Rules   []Rule `json:"rules"`
	// Overruled are those that do not apply as they were written, because of a command.
	Overruled []Rule `json:"overruled"`
}

// Rule is one item of a setting.
type Rule struct {
	Text   string `json:"text"`
	Origin string `json:"origin"`
}

// RulesSummary stands for Rules in a status, which must name no keys.
type RulesSummary struct {
	Setting   string `json:"setting"`
	Digest    string `json:"digest"` // noRules if there are none
	Overruled int    `json:"overruled"`
}

const noRules = "none"

// Summary has the same digest for the same rules, wherever they come from.
func (r Rules) Summary() RulesSummary {
	sum := RulesSummary{Setting: r.Setting, Digest: noRules, Overruled: len(r.Overruled)}
	if len(r.Rules) == 0 {
		return sum
	}

	var lines []string
	for _, rule := range r.Rules {
		lines = append(lines, rule.Text)
	}
	slices.Sort(lines)

	sum.Digest = fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(strings.Join(lines, "\n"))))
	return sum
}

// judgeRules notes members that follow other rules than their own files say.
func (s *Status) judgeRules(nodes []Node) {
	for _, setting := range []string{SettingClasses, SettingProtect, SettingCompress, SettingHotKeys} {
		isOverruled := func(sum RulesSummary) bool { return (sum.Setting == setting) && (sum.Overruled > 0) }
		overruledAt := ""

		for i := range nodes {
			if slices.ContainsFunc(nodes[i].Figures.Rules, isOverruled) {
				overruledAt = nodes[i].Addr
			}
		}

		if overruledAt != "" {
			s.Notes = append(s.Notes, fmt.Sprintf("a command overrules a part of %s, as on %s: `ringcache config rules` shows which", setting, overruledAt))
		}
	}
}
