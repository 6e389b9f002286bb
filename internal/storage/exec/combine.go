package exec

import (
	"cmp"
	"math"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/storage/collection"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// This file has the unions, intersections and differences of sets and sorted sets.

const (
	errLimitNegative = "ERR LIMIT can't be negative"
	errWeight        = "ERR weight value is not a float"
	errCombination   = replycode.TooLarge + " the command looks at more than 33554432 members, or its union has more than 4194304 or 256 MiB; " +
		"name fewer keys, or scan them"
	errResultSize = replycode.TooLarge + " the result has more than 1.5 GiB; scan the keys"

	// maxSteps bounds how long a shard is held. A key can be named any number of times.
	maxSteps = 32 << 20

	// Unlike the others, a union can exceed each of its sources.
	maxUnionMembers = 4 << 20
	maxUnionBytes   = 256 << 20
)

type setOperation uint8

const (
	union setOperation = iota
	intersection
	difference
)

// outcome says what becomes of the result.
type outcome uint8

const (
	answered outcome = iota
	stored
	counted
)

type source struct {
	*view
	weight float64
}

// score returns the weighted score of an element of the source. A member of a set has the score 1.
func (s source) score(e *collection.Element) float64 {
	if s.Kind() == collection.Set {
		return s.weight
	}
	return s.weight * e.Score
}

// combination is one such command.
type combination struct {
	operation setOperation
	outcome   outcome
	typ       engine.Type // of the result
	sources   []source
	aggregate func(sum, score float64) float64
	layout    layout
	limit     int  // of a count; 0: none
	steps     int  // members that it has looked at
	exact     bool // a union that is only measured seeks each member in all earlier sources
	unsure    bool // it may have counted too many members
}

func notNaN(f float64) float64 {
	if math.IsNaN(f) {
		return 0
	}
	return f
}

func addScores(sum, score float64) float64 { return notNaN(sum + score) }

// Unlike min and max, these ignore a score that is NaN.
func lowerScore(sum, score float64) float64 {
	if score < sum {
		return score
	}
	return sum
}

func higherScore(sum, score float64) float64 { return -lowerScore(-sum, -score) }

// combineSets is SUNION, SINTER and SDIFF, their STORE forms, and SINTERCARD.
func combineSets(operation setOperation, outcome outcome) handler {
	return func(c *Call) {
		o := combination{operation: operation, outcome: outcome, typ: engine.TypeSet, aggregate: addScores, layout: withName | asSet}
		keys, ok := c.Args[1:], true
		switch outcome {
		case stored:
			keys = keys[1:]
		case counted:
			keys, ok = o.parseCounting(c)
		}
		if ok && o.open(c, keys) {
			o.run(c)
		}
	}
}

// parseCounting reads SINTERCARD numkeys key [key ...] [LIMIT limit].
func (o *combination) parseCounting(c *Call) (keys [][]byte, ok bool) {
	n, ok := c.atLeast(c.Args[1], 1, errNumKeysAbove0)
	if ok && n > len(c.Args)-2 {
		c.W.Error(errKeysTooMany)
		return nil, false
	}
	return c.Args[2 : 2+n], ok && o.parse(c, c.Args[2+n:])
}

// combineSorted is ZUNION, ZINTER and ZDIFF, their STORE forms, and ZINTERCARD:
// [destination] numkeys key [key ...] [WEIGHTS weight ...] [AGGREGATE SUM | MIN | MAX] [WITHSCORES] [LIMIT limit]
func combineSorted(operation setOperation, outcome outcome) handler {
	return func(c *Call) {
		o := combination{operation: operation, outcome: outcome, typ: engine.TypeSortedSet, aggregate: addScores, layout: withName}
		args := c.Args[1:]
		if outcome == stored {
			args = args[1:]
		}
		switch n, ok := c.integer(args[0]); {
		case !ok:
		case n < 1:
			c.W.Error("ERR at least 1 input key is needed for '" + c.Cmd.Name + "' command")
		case n >= int64(len(args)):
			c.W.Error(errSyntax)
		case o.open(c, args[1:1+n]) && o.parse(c, args[1+n:]):
			o.run(c)
		}
	}
}

// open reads the sources. A key that is named again shares the view, so that memory is bounded by the keys that exist.
func (o *combination) open(c *Call, keys [][]byte) bool {
	views := map[string]*view{}
	none := c.workspace().blank(c.Tx, keys[0], engine.TypeSet, 0)
	var pages engine.Pages
	for _, key := range keys {
		value, found := c.lookup(&pages, key)
		v := cmp.Or(views[string(key)], none)
		if found && v == none {
			typ := o.typ
			if pages.Type() == engine.TypeSet {
				typ = engine.TypeSet
			}
			v = c.work.next(c.Tx, key)
			v.pages = pages
			v = c.open(v, typ, value, true)
			views[string(key)] = v
		}
		if v == nil {
			return false
		}
		o.sources = append(o.sources, source{v, 1})
	}
	return true
}

func (o *combination) parse(c *Call, args [][]byte) bool {
	weighs := o.operation != difference && o.outcome != counted
	for ok := true; len(args) > 0; args = args[1:] {
		switch word, more := args[0], len(args) > 1; {
		case weighs && is(word, "WEIGHTS") && len(args) > len(o.sources):
			for i := 0; ok && i < len(o.sources); i++ {
				args = args[1:]
				o.sources[i].weight, ok = c.score(args[0], errWeight)
			}
		case weighs && is(word, "AGGREGATE") && more && aggregateOf(args[1]) != nil:
			args = args[1:]
			o.aggregate = aggregateOf(args[0])
		case o.outcome == answered && is(word, "WITHSCORES"):
			o.layout = c.pairs(withScore)
		case o.outcome == counted && is(word, "LIMIT") && more:
			args = args[1:]
			o.limit, ok = c.atLeast(args[0], 0, errLimitNegative)
		default:
			c.W.Error(errSyntax)
			return false
		}
		if !ok {
			return false
		}
	}
	return true
}

func aggregateOf(word []byte) func(sum, score float64) float64 {
	switch {
	case is(word, "SUM"):
		return addScores
	case is(word, "MIN"):
		return lowerScore
	case is(word, "MAX"):
		return higherScore
	}
	return nil
}

func (o *combination) run(c *Call) {
	if o.operation != difference { // an intersection walks the smallest, and Redis adds scores in this order
		slices.SortStableFunc(o.sources, func(a, b source) int { return cmp.Compare(a.Len(), b.Len()) })
	}
	if !c.mayTake(o.walked() * searchSteps) {
		return
	}
	result := o.openBag(c)
	n := 0
	switch {
	case o.outcome == counted:
		o.filter(func(*collection.Element) bool {
			n++
			return n != o.limit
		})
	case o.operation == union:
		o.unite(o.sources, result)
		if result.overflowed && len(o.sources) > lookedBack+1 && o.steps <= maxSteps {
			o.reconsider(c, result)
		}
	case o.operation == difference && o.takesAwayLittle():
		o.subtract(result)
	default:
		o.filter(result.add)
	}
	switch {
	case o.steps > maxSteps:
		c.W.Error(errCombination)
	case result.tooLarge():
		c.W.Error(errResultSize)
	case o.outcome == counted:
		c.W.Int(int64(n))
	case o.unsure || o.admitted(c, result):
		o.deliver(c, result)
	}
}

// walked returns how many members the command is likely to walk over.
func (o *combination) walked() (n int) {
	switch {
	case o.limit > 0:
		return min(o.limit, o.sources[0].Len())
	case o.operation != union:
		return o.sources[0].Len()
	}

	for _, s := range o.sources {
		n += s.Len()
	}
	return n
}

func (o *combination) openBag(c *Call) *bag {
	result := c.openBag(o.typ == engine.TypeSortedSet)
	if o.outcome == stored {
		result.tallyFor(c.Eng, o.typ)
	}

	return result
}

// admitted answers, and reports false, if the result is above a limit. That is asked before any
// memory is booked for it, since a full node evicts for what it books.
func (o *combination) admitted(c *Call, result *bag) bool {
	names := result.size
	if result.scored {
		names -= result.n * scoreBytes
	}

	switch {
	case o.operation == union && result.aboveUnion:
		c.W.Error(errCombination)
	case o.outcome == stored:
		return c.admits(&result.tally, result.need(result.scored))
	case c.W.Limit > 0 && names > c.W.Limit:
		aboveLimit(c.W, c.work.mark)
	default:
		return true
	}
	return false
}

// reconsider measures a union of many sources exactly if it would be refused, which may be only for
// members that were counted twice. If that takes too many steps, the union gets its try.
func (o *combination) reconsider(c *Call, result *bag) {
	if o.admitted(c, result) {
		return
	}
	c.W.Buf = c.W.Buf[:c.work.mark]

	rough := *result
	result.close()
	o.exact = true
	o.steps = 0
	o.unite(o.sources, o.openBag(c))

	if o.steps > maxSteps {
		result.n = rough.n
		result.size = rough.size
		result.indexed = rough.indexed
		o.unsure = true
		o.steps = 0
	}
}

// deliver stores the result or answers with it.
func (o *combination) deliver(c *Call, result *bag) {
	n := need{work: result.need(result.scored)}
	switch {
	case o.outcome == stored:
	case !result.scored: // the records become the reply
		n = need{reply: result.size, work: n.work - result.size}
	case o.layout&withScore != 0:
		n.reply = result.size + result.n*(scoreText-scoreBytes)
	default:
		n.reply = result.size - result.n*scoreBytes
	}
	if !c.reserveBag(n) {
		return
	}
	if result.scored {
		result.sort()
	}
	if o.outcome == stored {
		c.storeBag(c.Args[1], o.typ)
		return
	}
	writeHeader(c.W, o.layout, result.n)
	if result.scored {
		result.vacate(n.reply)
		result.all(func(e *collection.Element) bool { return c.writeElement(e, o.layout) })
	} else {
		c.W.Raw(result.bulks())
	}
	c.complete()
}

// filter visits the members of the first source that all others have or, for a difference, lack.
func (o *combination) filter(visit func(*collection.Element) bool) {
	first := o.sources[0]
	if o.typ == engine.TypeSet || o.operation == difference || o.outcome == counted {
		o.filterNames(visit)
		return
	}
	var kept collection.Element
	first.Each(func(e *collection.Element) bool {
		kept.Member, kept.Score = e.Member, notNaN(first.score(e))
		for _, s := range o.sources[1:] {
			o.steps++
			other := e
			if s.view != first.view {
				other = s.Get(kept.Member)
			}
			if other == nil {
				return o.steps <= maxSteps
			}
			kept.Score = o.aggregate(kept.Score, s.score(other))
		}
		return o.steps <= maxSteps && visit(&kept)
	})
}

// filterNames is filter where the scores in the other sources do not matter.
func (o *combination) filterNames(visit func(*collection.Element) bool) {
	first := o.sources[0]
	wanted := o.operation == intersection

	first.Each(func(e *collection.Element) bool {
		for _, s := range o.sources[1:] {
			o.steps++
			if (s.view == first.view || s.Has(e.Member)) != wanted {
				return o.steps <= maxSteps
			}
		}

		e.Score = first.score(e)
		return o.steps <= maxSteps && visit(e)
	})
}

// takesAwayLittle reports whether a difference has many sources that are small beside its first.
func (o *combination) takesAwayLittle() bool {
	others := 0
	for _, s := range o.sources[1:] {
		others += s.Len()
	}
	return len(o.sources) > 4 && others <= min(o.sources[0].Len()*len(o.sources)/4, maxUnionMembers)
}

// subtract is filter for such a difference, with one lookup for each member.
func (o *combination) subtract(result *bag) {
	o.unite(o.sources[1:], result)
	result.forget()
	o.unsure = result.overflowed // it does not know all that is taken away
	first := o.sources[0]
	first.Each(func(e *collection.Element) bool {
		known, _ := result.find(e.Member)
		return known > 0 || result.add(&collection.Element{Member: e.Member, Score: first.score(e)})
	})
}

// unite includes the members of sources in the result. A union that is too large uses up the steps.
func (o *combination) unite(sources []source, result *bag) {
	for k, s := range sources {
		s.Each(func(e *collection.Element) bool {
			score := notNaN(s.score(e))
			switch end, i := result.find(e.Member); {
			case end > 0 && result.scored:
				result.setScore(end, o.aggregate(result.score(end), score))
				result.tally.Rescore()
			case end > 0, result.overflowed && o.isInAny(sources[:k], s, e.Member):
				result.tally.Rescore()
			case result.n < maxUnionMembers && result.size <= maxUnionBytes:
				result.include(&collection.Element{Member: e.Member, Score: score}, i)
			case !result.overflowed: // else it may have counted members twice
				o.steps = maxSteps
			default:
				result.aboveUnion = true
			}
			o.steps++
			return o.steps <= maxSteps
		})
	}
}

// lookedBack is in how many earlier sources a member is sought while a union is only measured.
// One that is in none of them may be counted again.
const lookedBack = 4

// isInAny reports whether a member of s is in one of the earlier sources.
func (o *combination) isInAny(earlier []source, s source, member []byte) bool {
	if o.exact {
		o.steps += len(earlier)
	} else {
		earlier = earlier[max(0, len(earlier)-lookedBack):]
	}

	return slices.ContainsFunc(earlier, func(other source) bool { return other.view == s.view || other.Get(member) != nil })
}
