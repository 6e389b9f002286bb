package doors

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// The users of this file may run every command, and differ in the keys that they may read.
var spellers = []struct{ name, rules string }{
	{"full", "~*"}, {"zero", "~* db=0"}, {"three", "~* db=3"}, {"both", "~* db=0,3"}, {"pages", "~page:*"},
	{"short", "~page: ~page:?"}, // neither allows all keys with the prefix
}

// probes are the keys on which effects are seen. The tests name them by these letters.
var probes = []struct{ letter, db, key string }{
	{"a", "0", "page:1"}, {"b", "0", "page:22"}, {"c", "0", "a b:1"},
	{"A", "3", "page:1"}, {"B", "3", "page:22"}, {"C", "3", "a b:1"},
}

// spellings has the probes that a rule reaches, for each of the spellers. "-" is a refusal.
var spellings = map[string]string{
	`*`:               "abcABC abc ABC - - -",
	`page:*`:          "abAB ab AB - abAB -",
	`"page:"*`:        "abAB ab AB - abAB -",
	`"\x70age:"*`:     "abAB ab AB - abAB -",
	`page:1`:          "aA a A - aA aA",
	`"a b:"*`:         "cC c C - - -",
	`db0:"page:"*`:    "ab ab - ab ab -",
	`db0:"page:1"`:    "a a - a a a",
	`db3:"page:"*`:    "AB - AB AB AB -",
	`DB3:"page:1"`:    "A - A A A A",
	`db3:"a b:"*`:     "C - C C - -",
	`db3:""*`:         "ABC - ABC ABC - -",
	`db1024:"page:"*`: "- - - - - -",
	`db3:"page:*"`:    "- - - - - -",
	`db3:"page:`:      "- - - - - -",
	`page:?`:          "- - - - - -",
	`*:1`:             "- - - - - -",
	`'page:*'`:        "- - - - - -",
}

// must returns the reply to a command that has to succeed.
func (c *conn) must(args ...string) string {
	c.t.Helper()
	reply := c.do(args...)
	if refused(reply) {
		c.t.Fatalf("%q: %s", args, reply)
	}
	return reply
}

func (c *conn) read(into any, args ...string) {
	c.t.Helper()
	v, _, err := new(resp.ReplyParser).Next([]byte(c.must(args...)), nil)
	check(c.t, err)
	check(c.t, controlapi.Read(v, into))
}

// addUser signs in as a new user who may run every command.
func (s *site) addUser(name, rules string) *conn {
	s.root.must(strings.Fields("ACL SETUSER " + name + " on >" + name + " +@all " + rules)...)
	c := dial(s.t, s.node.Addr(), name)
	s.t.Cleanup(func() { c.Close() })
	return c
}

// heldOff returns the probes whose TTL a rule cuts after a delete.
func (s *site) heldOff() (letters string) {
	defer s.root.must("SELECT", "0")

	for _, p := range probes {
		s.root.must("SELECT", p.db)
		s.root.must("DEL", p.key)
		s.root.must("SET", p.key, "v", "EX", "900000")

		var ttl int
		s.root.read(&ttl, "TTL", p.key)
		if ttl < 800000 {
			letters += p.letter
		}
	}
	return letters
}

// underHotRule returns the probes that fit one of the node's rules for hot keys.
func (s *site) underHotRule() (letters string) {
	var hot controlapi.Hot
	s.root.read(&hot, "RING", "HOTKEYS")

	for _, r := range hot.Rules {
		rule, err := hotkey.ParseRule(r.Text)
		check(s.t, err)
		for _, p := range probes {
			if r.Origin == "cluster" && rule.Matches(keypattern.Unquote(fmt.Sprintf("db%s:%q", p.db, p.key))) {
				letters += p.letter
			}
		}
	}
	return letters
}

// inOutage returns the probes for which an outage is declared.
func (s *site) inOutage() (letters string) {
	var report controlapi.Protection
	s.root.read(&report, "RING", "PROTECTION")

	for _, o := range report.Outages {
		keys, err := keypattern.Parse(o.Keys)
		check(s.t, err)
		for _, p := range probes {
			key, err := keypattern.Parse(fmt.Sprintf("db%s:%q", p.db, p.key))
			check(s.t, err)
			if keys.Covers(key) {
				letters += p.letter
			}
		}
	}

	return letters
}

func TestEverySpellingOfARuleWorksOrIsRefused(t *testing.T) {
	s := newSite(t)
	orders := []struct {
		try, set, options, remove string
		reach                     func() string
	}{
		{"PROTECTION TRY", "PROTECT SET", " holdoff=1h", "PROTECT REMOVE", s.heldOff},
		{"COMPRESSION TRY", "COMPRESS SET", "", "COMPRESS REMOVE", s.underCompressRule},
		{"HOTKEYS TRY", "HOT RULE SET", " ask", "HOT RULE REMOVE", s.underHotRule},
		{"", "HOT PIN", "", "HOT UNPIN", s.underHotRule},
		{"", "HOT NEVER", "", "HOT RULE REMOVE", s.underHotRule},
		{"", "OUTAGE FOR 1h KEYS", "", "OUTAGE END KEYS", s.inOutage},
	}
	ring := func(words, last string) []string { return append(strings.Fields("RING "+words), last) }

	for i, user := range spellers {
		c := s.addUser(user.name, user.rules)
		if reply := c.do("RING", "HOT", "RULE", "LOAD", hiddenKey+" pin"); refused(reply) == (user.name == "full") {
			t.Errorf("%s replaces all rules: %s", user.name, reply)
		}

		for word, reaches := range spellings {
			want := strings.Trim(strings.Fields(reaches)[i], "-")
			for _, o := range orders {
				reply := c.do(ring(o.set, word+o.options)...)
				if got := o.reach(); got != want || refused(reply) != (want == "") {
					t.Fatalf("%s, %s %s: %q reaches %q, want %q", user.name, o.set, word, reply, got, want)
				}

				remover := c
				switch {
				case want != "" && o.try != "":
					c.must(ring(o.try, word+o.options)...)
				case want == "" && refused(s.root.do(ring(o.set, word+o.options)...)):
					continue
				case want == "":
					remover = s.root
					if !refused(c.do(ring(o.remove, word)...)) {
						t.Fatalf("%s removes root's rule by %s %s", user.name, o.remove, word)
					}
				}
				remover.must(ring(o.remove, word)...)
			}
		}
	}
}

func TestEverySpellingOfAKeyWorksOrIsRefused(t *testing.T) {
	s := newSite(t)
	admin := s.startAdmin()
	for _, db := range []string{"3", "0"} {
		s.root.must("SELECT", db)
		s.root.must("MSET", "{p}:"+db, "stored", "{p} "+db, "stored")
	}

	for name, rules := range map[string]string{"full": "~*", "zero": "~* db=0", "three": "~* db=3", "pages": "~page:*"} {
		c := s.addUser(name, rules)
		b := visit(t, admin.Addr(), name)

		for word, readers := range map[string]string{
			`{p}:0`: "full zero", `"{p} 0"`: "full zero", `db0:"{p}:0"`: "full zero", `db3:"{p}:3"`: "full three", `DB3:"{p}\x203"`: "full three",
			`db1024:"{p}:0"`: "", `db3:"{p}:3`: "", `db3:"{p}"*`: "",
		} {
			want := slices.Contains(strings.Fields(readers), name)
			for query, sign := range map[string]string{"why": "present", "peek": "stored", "keys": "{p}"} {
				status, text := b.ask(http.MethodGet, query, url.Values{"key": {word}, "prefix": {word}}, nil)
				found := status == http.StatusOK && strings.Contains(text, sign)
				if found != want || (readers == "" && status != http.StatusBadRequest) {
					t.Errorf("%s, %s %s: %d %.200s", name, query, word, status, text)
				}
			}

			// A user of database 3 means that one when they name none.
			want = want || (name == "three" && !strings.HasPrefix(word, "db"))
			for _, verb := range []string{"APPROVE", "COOL"} {
				if reply := c.do("RING", "HOT", verb, word); strings.Contains(reply, "is not hot") != want {
					t.Errorf("%s, %s %s: %s", name, verb, word, reply)
				}
			}
		}
	}
}

func TestReportsNamedKeysOfOtherDatabases(t *testing.T) {
	s := newSite(t)
	worker := s.addUser("worker", "~*")
	keys := map[string]string{"0": "app:naught", "3": "app:drei"}
	watchers := []struct {
		name, rules, sees string
		asks, monitor     *conn
	}{{name: "full", rules: "~*", sees: "03"}, {name: "zero", rules: "~* db=0", sees: "0"}, {name: "three", rules: "~* db=3", sees: "3"},
		{name: "narrow", rules: "~app:n*", sees: "0"}, {name: "exporter"}}
	for i, w := range watchers {
		watchers[i].asks = s.addUser(w.name, w.rules)
		watchers[i].monitor = s.addUser(w.name, w.rules)
		watchers[i].monitor.must("MONITOR")
	}

	s.root.must("CONFIG", "SET", "slowlog-log-slower-than", "0", "commandlog-request-larger-than", "0")
	for db, key := range keys {
		for line := range strings.SplitSeq("SELECT 1;MULTI;SELECT #;SET @ v;SELECT 1;EXEC;SELECT #;GET @;KEYS @;DELPREFIX @ DRYRUN;"+
			`EVAL return(redis.call('GET',KEYS[1])) 1 @;SELECT 0;RING WHY @ DB #;RING HOT PIN db#:"@"`, ";") {
			worker.must(strings.Fields(strings.NewReplacer("#", db, "@", key).Replace(line))...)
		}
		worker.must("RING", "PROTECT", "SET", fmt.Sprintf("db%s:%q jitter=1%%", db, key))
		worker.must("RING", "COMPRESS", "SET", fmt.Sprintf("db%s:%q*", db, key))
	}
	for db, key := range keys { // RING INSPECT has only the last entries
		worker.must("SELECT", db)
		worker.must("GET", key)
	}
	worker.must("CONFIG", "SET", "slowlog-log-slower-than", "-1", "commandlog-request-larger-than", "-1")
	worker.must("TIME")

	for _, w := range watchers {
		reports := map[string]string{"MONITOR": w.monitor.readUntil(`"TIME"`)}
		for _, line := range []string{"SLOWLOG GET -1", "COMMANDLOG GET -1 LARGE-REQUEST", "RING INSPECT LOGS " + s.node.Addr(),
			"RING HOTKEYS", "RING BIGKEYS SCAN", "RING PROTECTION", "RING COMPRESSION", "RING BROWSE KEYS"} {
			reports[line] = w.asks.must(strings.Fields(line)...)
		}

		for line, report := range reports {
			// Redis's own commands ignore key patterns, and monitoring tools depend on that.
			sees := w.sees
			if !strings.HasPrefix(line, "RING") && !strings.Contains(w.rules, "db=") {
				sees = "03"
			}

			for db, key := range keys {
				if want := strings.Contains(sees, db); strings.Contains(report, key) != want {
					t.Errorf("%s, %s: told of the key in database %s: %v", w.name, line, db, !want)
				}
			}
		}
	}
}

// readUntil returns what the server pushes, up to a text.
func (c *conn) readUntil(end string) (text string) {
	check(c.t, c.SetDeadline(time.Now().Add(patience)))
	for buf := make([]byte, 4<<10); !strings.Contains(text, end); {
		n, err := c.Read(buf)
		check(c.t, err)
		text += string(buf[:n])
	}
	return text
}
