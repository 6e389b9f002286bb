package protect

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
)

// This file asks the census of all members what else a rule would cover.

const (
	// maxOthers bounds the shapes that are named for one rule.
	maxOthers = 20
	// fewRewrites say nothing about the use of some keys.
	fewRewrites = 2
)

// use returns what the keys are used for, or "" if they are loaded after a miss.
func (u *usage) use() string {
	named := useByName(u.Shape)
	switch {
	case u.Counts > 0:
		return controlapi.UseCounter
	case named != "":
		return named
	case isLaravelLogin([]byte(u.Example)):
		return controlapi.UseLogin
	case u.Adds > u.Loads, u.QuickAdds > u.Loads/4:
		return controlapi.UseLock
	case u.Rewrites > max(u.Loads, fewRewrites):
		return controlapi.UseRewritten
	case u.Loads == 0:
		return controlapi.UseStored
	}
	return ""
}

// useByName goes by the words of a shape. A new login is a miss and a store, just like a load.
func useByName(shape string) string {
	for _, word := range wordsOf(shape) {
		switch word {
		case "lock", "locks", "mutex", "redlock", "semaphore":
			return controlapi.UseLock
		case "limiter", "ratelimit", "throttle", "attempts":
			return controlapi.UseCounter
		case "sess", "session", "sessions", "login", "logins", "csrf", "otp", "nonce":
			return controlapi.UseLogin
		}
	}
	return ""
}

// isLaravelLogin reports whether a key ends in 40 random letters and digits, which no hash is spelled in.
func isLaravelLogin(key []byte) bool {
	const length = 40
	last := key[bytes.LastIndexAny(key, ":_-")+1:]
	return len(last) == length && partEnd(last, 0) == length && !isHex(last)
}

// reach is a pattern with its shape.
type reach struct {
	keypattern.Pattern
	shape string
}

func reachOf(p keypattern.Pattern) reach { return reach{p, shapeOf(p.Key)} }

// covers reports whether some keys of a shape may fit.
func (r reach) covers(u *usage) bool {
	return u.Shape == r.shape || (r.Prefix && strings.HasPrefix(u.Shape, r.shape)) || keypattern.Fits(&r.Pattern, r.DB, u.Example)
}

// within reports whether keys that fit may have been counted among the rest of a wider prefix.
func (r reach) within(u *usage) bool {
	parent, isRest := strings.CutSuffix(u.Shape, anyRest)
	return isRest && strings.HasPrefix(r.shape, parent)
}

// answerUses answers RC.RING PROTECT-USES <pattern>...
func (s *Service) answerUses(args []string) ([]usage, error) {
	var asked []reach
	for _, arg := range args {
		p, err := keypattern.Parse(arg)
		if err != nil {
			return nil, err
		}
		asked = append(asked, reachOf(p))
	}
	s.scanStored()

	// Writers wait for this lock, so the shapes are compared outside of it.
	s.census.mu.Lock()
	all := make([]usage, 0, len(s.census.shapes))
	for _, e := range s.census.shapes {
		all = append(all, e.usage)
	}
	s.census.mu.Unlock()

	for i, u := range all {
		all[i].High = s.o.Engine.InKeyClass(dbkey.DB(u.DB), []byte(u.Example))
	}

	return slices.DeleteFunc(all, func(u usage) bool {
		return !slices.ContainsFunc(asked, func(r reach) bool { return r.Includes(dbkey.DB(u.DB)) && (r.covers(&u) || r.within(&u)) })
	}), nil
}

// uses is the census of the cluster for some patterns.
type uses struct {
	shapes map[keypattern.Scope]map[string]*usage // of each database, and of all together
	user   keypattern.Reader
	silent []string // members that have not answered
	book   *book
}

// gatherUses asks nobody if some members were silent just now, so as not to wait for them twice.
func (s *Service) gatherUses(user keypattern.Reader, b *book, patterns, silent []string) uses {
	all := uses{shapes: map[keypattern.Scope]map[string]*usage{}, user: user, book: b, silent: silent}
	if len(patterns) == 0 || len(silent) > 0 {
		return all
	}

	members, silent := usesTopic.Gather(s.o.Members, patterns)
	all.silent = silent
	for _, u := range slices.Concat(members...) {
		all.add(keypattern.Only(dbkey.DB(u.DB)), u)
		all.add(keypattern.Scope{}, u)
	}
	return all
}

// severalDatabases is the DB of a sum over more than one. Only rules for all databases fit it.
const severalDatabases = dbkey.MaxDatabases

func (all uses) add(scope keypattern.Scope, u usage) {
	if all.shapes[scope] == nil {
		all.shapes[scope] = map[string]*usage{}
	}

	sum := all.shapes[scope][u.Shape]
	if sum == nil {
		all.shapes[scope][u.Shape] = &u
		return
	}

	sum.add(u, 1)
	if sum.DB != u.DB {
		sum.DB = severalDatabases
	}
}

// nameOf spells a shape under a pattern. Keys that differ only in a tenant's ID have one shape, so it
// may come from keys that the user must not know of. The pattern then stands in for it.
func (all uses) nameOf(u *usage, p keypattern.Pattern) string {
	if !onlyKey(u.Example).In(p.Scope).ReadableBy(all.user) {
		return p.String()
	}
	return keypattern.Quote(u.Shape)
}

// under returns the shapes that a rule for a pattern would apply to.
func (all uses) under(p keypattern.Pattern) []*usage {
	r := reachOf(p)
	var covered, wider []*usage
	for _, u := range all.shapes[p.Scope] {
		switch {
		case r.covers(u) && !all.hasNarrowerRule(u, p):
			covered = append(covered, u)
		case r.within(u):
			wider = append(wider, u)
		}
	}

	if len(covered) == 0 {
		return wider
	}
	return covered
}

// hasNarrowerRule reports whether all keys of a shape follow a rule that is narrower than a pattern.
func (all uses) hasNarrowerRule(u *usage, p keypattern.Pattern) bool {
	r := all.book.match(dbkey.DB(u.DB), []byte(u.Example))
	return r != nil && keypattern.Compare(r.Pattern, p) < 0 && strings.HasPrefix(u.Shape, r.Key)
}

// others lists the keys under a pattern that are not loaded after a miss, the most telling first.
func (all uses) others(p keypattern.Pattern) (list []controlapi.OtherKeys) {
	for _, u := range all.under(p) {
		// Where names stand for IDs, each key is a shape, and the sample cannot have seen them all loaded.
		rest := all.shapes[p.Scope][u.Shape[:parentOf([]byte(u.Shape))]+anyRest]
		oneOfMany := rest != nil && rest.Loads > 0 && !strings.HasSuffix(u.Shape, longID)

		if use := u.use(); use != "" && (use != controlapi.UseStored || !oneOfMany) {
			list = append(list, controlapi.OtherKeys{Keys: all.nameOf(u, p), Use: use})
		}
	}

	slices.SortFunc(list, func(a, b controlapi.OtherKeys) int { // the names of uses happen to sort so
		return cmp.Or(cmp.Compare(a.Use, b.Use), cmp.Compare(a.Keys, b.Keys))
	})
	return slices.Compact(list)
}

// firstShapes cuts a list to what a report names.
func firstShapes[T any](list []T) []T { return list[:min(len(list), maxOthers)] }
