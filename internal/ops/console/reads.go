package console

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// query is a RING command that pages may read.
type query struct {
	// words are its arguments. "$x" is the parameter x; "X?" is X and the parameter x, if given.
	words string
	// periods is for how many polls an answer is shared; large holds above 32 members.
	periods, large time.Duration
	private        bool // the reply depends on the keys that the user may read
}

var queries = map[string]query{
	"picture":    {words: "HISTORY PICTURE AT?", periods: 1, large: 1},
	"curves":     {words: "HISTORY CURVES NODE? SINCE? UNTIL?", periods: 3, large: 3},
	"events":     {words: "HISTORY EVENTS SINCE? UNTIL?", periods: 3, large: 3},
	"view":       {words: "INSPECT VIEW AT?", periods: 1, large: 1},
	"admins":     {words: "INSPECT ADMINS", periods: 5, large: 30},
	"map":        {words: "INSPECT MAP $by AT?", periods: 2, large: 10},
	"logs":       {words: "INSPECT LOGS $node", periods: 3, large: 3, private: true},
	"commands":   {words: "INSPECT COMMANDS NODE?", periods: 3, large: 10},
	"classes":    {words: "INSPECT CLASSES", periods: 5, large: 30},
	"slot":       {words: "SLOTS $slot", periods: 5, large: 5},
	"growth":     {words: "PLAN ADD", periods: 10, large: 10},
	"memory":     {words: "MEMORY", periods: 5, large: 10},
	"hot":        {words: "HOTKEYS AT?", periods: 1, large: 5, private: true},
	"hints":      {words: "HOTKEYS AT?", periods: 3, large: 30, private: true}, // for the other screens
	"big":        {words: "BIGKEYS AT?", periods: 2, large: 10, private: true},
	"keys":       {words: "BROWSE KEYS PREFIX? DB? CURSOR?", private: true},
	"prefixes":   {words: "BROWSE PREFIXES PREFIX? DB?", periods: 5, large: 30, private: true},
	"peek":       {words: "PEEK $key DB?", private: true},
	"protection": {words: "PROTECTION", periods: 2, large: 10, private: true},
	"why":        {words: "WHY $key DB?", private: true},

	"compression": {words: "COMPRESSION", periods: 5, large: 10, private: true},
}

func (q query) fill(r *call) (words []string, err error) {
	given := r.URL.Query()
	for w := range strings.FieldsSeq(q.words) {
		name := strings.ToLower(strings.Trim(w, "$?"))
		value := given.Get(name)
		if name == "key" || name == "prefix" {
			key, err := keypattern.Typed(value)
			if err != nil {
				return nil, invalid("%v", err)
			}

			value = key.Key
			if key.OneDB {
				given.Set("db", key.DB.String())
			}
		}
		switch required := w[0] == '$'; {
		case len(name) == len(w):
			words = append(words, w)
		case required && !given.Has(name):
			return nil, invalid("the parameter %s is missing", name)
		case required:
			words = append(words, value)
		case given.Has(name):
			words = append(words, w[:len(name)], value)
		}
	}
	return words, nil
}

// age is for how long the answer to a query is shared.
func (c *Console) age(q query) time.Duration {
	if period := time.Duration(c.period.Load()); period > time.Second {
		return q.large * period
	}
	return q.periods * time.Second
}

// read answers a query. Each caller's permission is checked, even if another has fetched the answer.
func (c *Console) read(r *call, name string) (*answer, error) {
	q, known := queries[name]
	if !known {
		return nil, errNotFound
	}
	words, err := q.fill(r)
	if err != nil {
		return nil, err
	}
	if !c.node.May(r.User, words...) {
		return nil, forbidden(r.User, words[0])
	}
	key, age := fmt.Sprintf("%q", words), c.age(q)
	if q.private {
		key += c.fingerprint(r.User)
	}
	from, user := r.from, r.User
	load := func() (*answer, error) {
		v, err := c.node.Ring(from, user, words...)
		switch {
		case err != nil:
			return nil, err
		case name == "picture":
			return pastClusterReport(v.Str)
		case v.Kind == resp.Bulk: // JSON already
			return jsonAnswer(v.Str)
		}
		return fitted(v)
	}
	if name == "picture" && len(words) == 2 {
		present := c.present(r)
		if len(present) > 0 { // they may name keys
			key += c.fingerprint(user)
		}
		load = func() (*answer, error) { return c.liveClusterReport(present) }
	}
	if age == 0 {
		return load()
	}
	a, err := c.cache.get(key, age, load)
	if err == nil && a.whole != nil {
		if since, _ := strconv.ParseInt(r.URL.Query().Get("since"), 10, 64); since < a.since {
			return a.whole()
		}
	}
	return a, err
}

// fitted encodes a reply, and shortens its lists until it fits. They begin with what matters most.
func fitted(v resp.Value) (a *answer, err error) {
	for items := 1024; items > 0; items /= 2 {
		if a, err = marshal(plain(v, items)); err == nil {
			break
		}
	}
	return a, err
}

// plain turns a RESP3 reply into what encoding/json takes.
func plain(v resp.Value, maxItems int) any {
	switch v.Kind {
	case resp.Map:
		m := make(map[string]any, len(v.Elems)/2)
		for i := 0; i+1 < len(v.Elems); i += 2 {
			m[v.Elems[i].Text()] = plain(v.Elems[i+1], maxItems)
		}
		return m
	case resp.Array:
		list := make([]any, min(len(v.Elems), maxItems))
		for i := range list {
			list[i] = plain(v.Elems[i], maxItems)
		}
		return list
	case resp.Integer:
		return v.Int
	case resp.Boolean:
		return v.Text() == "true"
	case resp.Double:
		if math.IsNaN(v.Float) || math.IsInf(v.Float, 0) {
			return nil
		}
		return v.Float
	}
	if !utf8.Valid(v.Str) {
		return strconv.Quote(string(v.Str))
	}
	return string(v.Str)
}
