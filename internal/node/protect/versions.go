package protect

import (
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/protocol/protection"
)

// This file lets a rule outlast the version in its keys, and notices one that has not.

// A rule has stopped matching after idleAlone ms without a key, or after idleBesideSuccessor while the
// same keys are loaded under another version.
const (
	idleAlone           = 3600_000
	idleBesideSuccessor = 30_000
)

// versionedRule is a rule that also applies to other versions of its keys.
type versionedRule struct {
	*Rule
	text protection.Versioned
}

// findVersioned fills b.versioned. A narrower rule follows a wider one to the next version, or the
// locks that it exempts would lose their exemption with a deploy.
func (b *book) findVersioned() {
	for _, r := range b.rules {
		for _, wider := range b.rules {
			within := r.partUnder(wider)
			if within > 0 {
				b.versioned = append(b.versioned, versionedRule{r, protection.CutVersions(r.Key, within)})
				break
			}
		}
	}
}

// partUnder returns how many bytes of a rule's pattern vary with those of another rule, or of itself.
func (r *Rule) partUnder(wider *Rule) int {
	if !wider.AnyVersion || (!wider.Prefix && wider != r) || (r.OneDB && !wider.Includes(r.DB)) {
		return 0
	}

	n := wider.Versions().Match([]byte(r.Key))
	if n == len(r.Key) && r.Key != wider.Key { // it is meant for just that version
		return 0
	}

	return max(n, 0)
}

// matchVersioned returns the rule that fits more of a key than the literal one, or else that. It may be nil.
func (b *book) matchVersioned(literal *Rule, db dbkey.DB, key []byte) *Rule {
	best := literal
	longest := 0
	if literal != nil {
		longest = len(literal.Key)
	}

	for _, r := range b.versioned {
		n := r.text.Match(key)
		if n > longest && (r.Prefix || n == len(key)) && r.Includes(db) {
			best = r.Rule
			longest = n
		}
	}

	return best
}

// covering returns the narrowest rule that all keys of a pattern fit, or nil.
func (b *book) covering(p keypattern.Pattern) (literal *Rule) {
	if b == nil {
		return nil
	}

	for _, r := range b.rules {
		if r.Covers(p) {
			literal = r
			break
		}
	}

	r := b.matchVersioned(literal, p.DB, []byte(p.Key))
	if r != nil && (r.Prefix || !p.Prefix) && (p.OneDB || !r.OneDB) {
		return r
	}

	return literal
}

// noteUse writes once a second at most, because hits call it.
func (e *effects) noteUse() {
	if !e.used.Load() {
		e.used.Store(true)
	}
}

// idleFor returns for how many ms no command has had a key of the rule.
func (r *Rule) idleFor(now int64) int64 {
	if r.used.Swap(false) {
		r.lastUsed.Store(now)
	}

	return now - max(r.lastUsed.Load(), r.since)
}

// unmatched describes a rule that no member has used for some ms, if that is worth telling.
func unmatched(r *Rule, idle int64, loaded []controlapi.LoadedPrefix) controlapi.Unmatched {
	if idle < idleBesideSuccessor || r.Exempts() || len(loaded) == 0 {
		return controlapi.Unmatched{}
	}

	for _, row := range loaded {
		p, err := keypattern.Parse(row.Keys)
		if err == nil && row.Rule == "" && !r.Overlaps(p) && r.Versions().Match([]byte(p.Key)) >= 0 {
			return controlapi.Unmatched{ForMS: idle, Successor: row.Keys}
		}
	}

	if idle < idleAlone {
		return controlapi.Unmatched{}
	}

	return controlapi.Unmatched{ForMS: idle}
}

// forAnyVersion lets an advised rule outlast the next deploy, if the user may set such a rule.
func forAnyVersion(advice string, user keypattern.Reader) string {
	r, err := protection.ParseRule(advice)
	if err != nil || !r.SeemsVersioned() {
		return advice
	}

	r.AnyVersion = true
	if !r.Reach().ReadableBy(user) {
		return advice
	}

	return r.String()
}
