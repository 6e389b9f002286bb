//go:build integration

package compat

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// Content systems keep a set of pages for each tag, and the tags of each page, under names without a hash tag. The
// conversations here have the shapes of their cache backends: which keys meet in one command, transaction or script.

// contentSystem is what a site does with its cache.
type contentSystem struct {
	name     string
	store    func(s site, page string, tags []string)
	remove   func(s site, page string)
	flushTag func(s site, tag string)
	flushAll func(s site)
}

var contentSystems = []contentSystem{
	{
		name: "TYPO3",
		store: func(s site, page string, tags []string) {
			s.do("SETEX", "page:"+page, "3600", "html")
			s.pipeline(relations("SADD", page, tags)...)
		},
		remove: func(s site, page string) {
			s.pipeline(append(relations("SREM", page, s.names("SMEMBERS", "tags:"+page)), []string{"DEL", "page:" + page, "tags:" + page})...)
		},
		// It collects the pages in a scratch set, and subtracts that from each of their other tags.
		flushTag: func(s site, tag string) {
			pages := s.names("SMEMBERS", "tag:"+tag)
			commands := [][]string{append([]string{"SADD", "scratch"}, pages...)}
			for _, other := range s.names(append([]string{"SUNION"}, prefixed("tags:", pages)...)...) {
				commands = append(commands, []string{"SDIFFSTORE", "tag:" + other, "tag:" + other, "scratch"})
			}

			s.pipeline(append(commands, slices.Concat([]string{"DEL", "scratch"}, prefixed("page:", pages), prefixed("tags:", pages)))...)
		},
		flushAll: func(s site) { s.transaction(append([]string{"DEL"}, s.names("KEYS", "*")...)) },
	},
	{
		name:  "Neos",
		store: storeInATransaction,
		remove: func(s site, page string) {
			s.do("WATCH", "tags:"+page)
			removeInATransaction(s, page)
		},
		// Its script declares the tag, and derives all other names.
		flushTag: func(s site, tag string) {
			s.do("EVAL", `for _, page in ipairs(redis.call('smembers', KEYS[1])) do
				for _, tag in ipairs(redis.call('smembers', 'tags:' .. page)) do redis.call('srem', 'tag:' .. tag, page) end
				redis.call('unlink', 'page:' .. page, 'tags:' .. page)
			end`, "1", "tag:"+tag)
		},
		flushAll: func(s site) {
			s.do("EVAL", `for _, name in ipairs(redis.call('keys', ARGV[1])) do redis.call('del', name) end`, "0", "*")
		},
	},
	{
		name:   "Magento",
		store:  storeInATransaction,
		remove: removeInATransaction,
		flushTag: func(s site, tag string) {
			pages := s.names("SUNION", "tag:"+tag, "tag:unused")
			s.transaction(append([]string{"UNLINK"}, prefixed("page:", pages)...), []string{"UNLINK", "tag:" + tag, "tag:unused"})
		},
		flushAll: func(s site) { s.do("FLUSHDB") },
	},
	{
		// What its scripts declare as keys are the bare tags, under which nothing is stored.
		name: "Magento with Lua",
		store: func(s site, page string, tags []string) {
			s.do(slices.Concat([]string{"EVAL", `redis.call('set', 'page:' .. ARGV[1], 'html', 'ex', 3600)
				redis.call('sadd', 'tags:' .. ARGV[1], unpack(KEYS))
				for i = 1, #KEYS do redis.call('sadd', 'tag:' .. KEYS[i], ARGV[1]) end`, fmt.Sprint(len(tags))}, tags, []string{page})...)
		},
		remove: removeInATransaction,
		flushTag: func(s site, tag string) {
			s.do("EVAL", `local first, second = 'tag:' .. KEYS[1], 'tag:' .. KEYS[2]
				for _, page in ipairs(redis.call('sunion', first, second)) do redis.call('unlink', 'page:' .. page) end
				return redis.call('unlink', first, second)`, "2", tag, "unused")
		},
		flushAll: func(s site) { s.do("FLUSHDB") },
	},
}

func storeInATransaction(s site, page string, tags []string) {
	s.transaction(append(relations("SADD", page, tags), []string{"SET", "page:" + page, "html", "EX", "3600"})...)
}

func removeInATransaction(s site, page string) {
	s.transaction(append(relations("SREM", page, s.names("SMEMBERS", "tags:"+page)), []string{"DEL", "page:" + page})...)
}

// relations returns the commands that tie a page to its tags, or untie it, in both directions.
func relations(verb, page string, tags []string) (commands [][]string) {
	for _, tag := range tags {
		commands = append(commands, []string{verb, "tag:" + tag, page}, []string{verb, "tags:" + page, tag})
	}

	return commands
}

func prefixed(prefix string, names []string) (all []string) {
	for _, name := range names {
		all = append(all, prefix+name)
	}

	return all
}

// site is a connection on which any error fails the test, since some of these systems would not notice one.
type site struct{ talk }

// pipeline returns the last reply.
func (s site) pipeline(commands ...[]string) (last resp.Value) {
	s.t.Helper()

	if err := s.send(commands); err != nil {
		s.t.Fatal(err)
	}

	isError := func(v resp.Value) bool { return v.Kind == resp.Error }
	for _, args := range commands {
		reply, err := s.receive()
		if (err != nil) || isError(reply) || slices.ContainsFunc(reply.Elems, isError) {
			s.t.Fatalf("want %.80s to succeed; got %.200s, error %v", strings.Join(args, " "), show(reply), err)
		}
		last = reply
	}

	return last
}

func (s site) do(args ...string) resp.Value { return s.pipeline(args) }

func (s site) transaction(commands ...[]string) {
	s.pipeline(slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})...)
}

func (s site) names(args ...string) (names []string) {
	for _, name := range s.do(args...).Elems {
		names = append(names, name.Text())
	}

	return names
}

func (c contentSystem) edit(s site) {
	const news, products = 100, 20

	var pages []string
	for i := range news + products {
		tag := "news"
		if i >= news {
			tag = "products"
		}
		pages = append(pages, fmt.Sprint(i))
		c.store(s, pages[i], []string{tag, "menu"})
	}

	wantServed := func(want int64, when string) {
		if got := s.do(append([]string{"EXISTS"}, prefixed("page:", pages)...)...).Int; got != want {
			s.t.Errorf("%s: want %d pages in the cache, got %d", when, want, got)
		}
	}
	wantServed(news+products, "at first")

	c.remove(s, pages[0])
	wantServed(news+products-1, "after one was removed")

	c.flushTag(s, "news")
	wantServed(products, "after the flush of a tag")

	c.flushAll(s)
	wantServed(0, "after the flush of all")
}

func TestContentSystemsFlushTheirTagsInAnUnshardedCluster(t *testing.T) {
	control := entrance{name: "Redis", addr: launchRedis(t, "--cluster-enabled", "no")}

	for _, e := range append(startUnsharded(t), control) {
		for _, system := range contentSystems {
			t.Run(e.name+"/"+system.name, func(t *testing.T) {
				s := site{talkTo(t, e.addr)}
				s.pipeline([]string{"SELECT", "2"}, []string{"FLUSHDB"})

				system.edit(s)
			})
		}
	}
}
