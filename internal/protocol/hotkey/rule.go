package hotkey

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/ringcache/ringcache/internal/lib/bytesize"
	"github.com/ringcache/ringcache/internal/lib/textfile"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
)

// MaxRules bounds a list of rules.
const MaxRules = 128

// Mode says who decides that a hot key is relieved.
type Mode string

// The modes.
const (
	Never Mode = "never"
	Ask   Mode = "ask" // a person confirms
	Auto  Mode = "auto"
	Pin   Mode = "pin" // always, hot or not
)

// Thresholds make a key hot when it reaches one of them. Those that are 0 do not apply.
type Thresholds struct {
	Rates
	Percent float64 // of the accesses of a busy node
}

// Rule says when keys are hot, and what is done then.
type Rule struct {
	keypattern.Pattern
	Mode  Mode
	Level Level // the greatest; for Pin, the only one
	Thresholds
	Age time.Duration // see Notice
}

// DefaultRule applies to the keys that no other rule fits.
func DefaultRule() Rule { return NewRule(keypattern.All(), Auto) }

// NewRule returns a rule with the default level and thresholds.
func NewRule(p keypattern.Pattern, mode Mode) Rule {
	r := Rule{Pattern: p, Mode: mode, Level: Copied, Thresholds: Thresholds{Rates{Reads: 3000, Writes: 3000, Bytes: 32 << 20}, 5}}
	switch mode {
	case Pin:
		r.Level, r.Thresholds = Tracked, Thresholds{}
	case Never:
		r.Level = None
	}
	return r
}

// Match returns the first rule that fits a key with its index, or else the default and len(rules).
func Match(rules []Rule, key string) (Rule, int) {
	for i := range rules {
		if rules[i].Matches(key) {
			return rules[i], i
		}
	}
	return DefaultRule(), len(rules)
}

// RulesIn returns the rules for a client of one database, whose keys do not carry its number.
func RulesIn(db dbkey.DB, all []Rule) (own []Rule) {
	for _, r := range all {
		if r.Includes(db) {
			r.Scope = keypattern.Scope{}
			own = append(own, r)
		}
	}
	return own
}

// String is the form that ParseRule reads. It leaves defaults out.
func (r Rule) String() string {
	text, usual := r.Pattern.String()+" "+string(r.Mode), NewRule(r.Pattern, r.Mode)
	if r.Thresholds != usual.Thresholds {
		text += " " + r.Thresholds.String()
	}
	if r.Level != usual.Level {
		text += " level=" + r.Level.String()
	}
	if r.Age > 0 {
		text += " age=" + r.Age.String()
	}
	return text
}

func (t Thresholds) String() string {
	size := bytesize.Exact(t.Bytes)
	words := strings.Fields(fmt.Sprintf("reads=%d writes=%d bytes=%s share=%g%%", t.Reads, t.Writes, size, t.Percent))
	unset := func(word string) bool { return strings.HasSuffix(strings.TrimSuffix(word, "%"), "=0") }
	return strings.Join(slices.DeleteFunc(words, unset), " ")
}

// ParseRule reads "KEYS MODE [reads=N] [writes=N] [bytes=SIZE] [share=N%] [level=L] [age=TIME] [# comment]".
// If it names any thresholds, only those apply.
func ParseRule(line string) (Rule, error) {
	word, rest := keypattern.Cut(line)
	if !utf8.ValidString(word) {
		return Rule{}, fmt.Errorf("%.64q is not UTF-8; save the rules as UTF-8, or write the key with these escapes", word)
	}
	pattern, err := keypattern.Parse(word)
	if err != nil {
		return Rule{}, err
	}
	rest, _, _ = strings.Cut(strings.ToLower(rest), "#")
	words := strings.Fields(rest)
	if len(words) == 0 || !slices.Contains([]Mode{Never, Ask, Auto, Pin}, Mode(words[0])) {
		return Rule{}, fmt.Errorf("%.64s must be followed by never, ask, auto or pin, as in: sku:* ask reads=1000 level=1", pattern)
	}
	r := NewRule(pattern, Mode(words[0]))
	usual, seen := r.Thresholds, map[string]bool{}
	r.Thresholds = Thresholds{}
	for _, word := range words[1:] {
		name, value, _ := strings.Cut(word, "=")
		if seen[name] {
			return Rule{}, fmt.Errorf("%s is given twice", name)
		}
		if err := r.set(name, strings.TrimSuffix(value, "/s")); err != nil {
			return Rule{}, fmt.Errorf("%.32q: %w", word, err)
		}
		seen[name] = true
	}
	if r.Age > 0 && r.Level <= Shared {
		return Rule{}, errors.New("never and level=0 keep no value, so they take no age")
	}
	if r.Thresholds == (Thresholds{}) {
		r.Thresholds = usual
	} else if r.Mode == Pin {
		return Rule{}, errors.New("a pin applies always; leave the thresholds out, or use auto")
	}
	return r, nil
}

func (r *Rule) set(name, value string) (err error) {
	var ok bool
	hint := "give a whole number per second, from 1 to 1000000000"
	switch name {
	case "reads", "writes":
		rate := map[string]*int64{"reads": &r.Reads, "writes": &r.Writes}[name]
		*rate, err = strconv.ParseInt(value, 10, 64)
		ok = *rate > 0 && *rate <= 1e9
	case "bytes":
		r.Bytes, err = bytesize.Parse(value)
		ok, hint = r.Bytes > 0 && r.Bytes <= maxRate, "give a size per second, such as 32mb, up to 1tb"
	case "share":
		value, ok = strings.CutSuffix(value, "%")
		r.Percent, err = strconv.ParseFloat(value, 64)
		ok, hint = ok && r.Percent >= 0.1 && r.Percent <= 100, "give 0.1% to 100%"
	case "level":
		r.Level, _ = parseLevel(value)
		ok, hint = r.Level != None && r.Mode != Never, "give 0, 1, 1t or 2, and no level with never"
	case "age":
		r.Age, err = time.ParseDuration(value)
		ok = r.Age >= time.Millisecond && r.Age <= MaxAge
		hint = "give a time from 1ms to 5s"
	default:
		hint = "the options are reads=N, writes=N, bytes=SIZE, share=N%, level=L and age=TIME"
	}
	if err != nil || !ok {
		return errors.New(hint)
	}
	return nil
}

// ParseRules reads one rule a line, and skips empty lines and comments.
func ParseRules(text string) ([]Rule, error) {
	var rules []Rule
	number := 0
	for line := range strings.Lines(string(textfile.Decode([]byte(text)))) {
		number++
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		r, err := ParseRule(line)
		switch {
		case err != nil:
			return nil, fmt.Errorf("line %d: %w", number, err)
		case slices.ContainsFunc(rules, func(o Rule) bool { return o.Pattern == r.Pattern }):
			return nil, fmt.Errorf("line %d: there is a rule for %.64s already", number, r.Pattern)
		case len(rules) == MaxRules:
			return nil, fmt.Errorf("line %d: too many rules, limit %d; use prefixes", number, MaxRules)
		}
		rules = append(rules, r)
		if err := CheckPlace(rules, len(rules)-1); err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
	}
	return rules, nil
}

// CheckPlace returns an error if the rule at index hides a later one, or an earlier one hides it.
func CheckPlace(rules []Rule, index int) error {
	for i := range rules {
		if first, second := rules[min(i, index)].Pattern, rules[max(i, index)].Pattern; i != index && first.Covers(second) {
			return fmt.Errorf("the rule for %.64s would never apply, because that for %.64s comes first; put the narrower one first", second, first)
		}
	}
	return nil
}
