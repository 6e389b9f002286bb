package exec

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// idleAtFirst is for how many seconds the keys of a case have not been used.
const idleAtFirst = 100

// useCase is a command of testdata/uses.list.
type useCase struct {
	line string
	uses []string
}

func useCases(t *testing.T) []useCase {
	text, err := os.ReadFile("testdata/uses.list")
	if err != nil {
		t.Fatal(err)
	}

	var cases []useCase
	for row := range strings.SplitSeq(string(text), "\n") {
		if row == "" || row[0] == '#' {
			continue
		}

		keys, lines, _ := strings.Cut(row, ": ")
		for line := range strings.SplitSeq(lines, " | ") {
			cases = append(cases, useCase{line, strings.Fields(keys)})
		}
	}
	return cases
}

// counts reports whether the case must be a use of key.
func (c useCase) counts(key string, noTouch bool) bool {
	// TOUCH is meant to override NO-TOUCH, and the others make a new entry.
	insists := key == "s" && slices.Contains([]string{"TOUCH s", "RESTORE s 0 $dump REPLACE", "COPY t s REPLACE", "RENAME t s"}, c.line)
	return slices.Contains(c.uses, key) && (!noTouch || insists)
}

func commandOf(args [][]byte) *command.Command {
	cmd := command.Lookup(args[0])
	if cmd.Subs != nil {
		return cmd.Sub(args[1])
	}
	return cmd
}

// idleKeys makes the keys of the cases, here or in Redis.
type idleKeys struct {
	do    func(args ...[]byte) resp.Value
	dumps map[string][]byte
}

// newIdleKeys gives each value three elements, or one byte, and extra more.
func newIdleKeys(extra int, do func(args ...[]byte) resp.Value) idleKeys {
	k := idleKeys{do, map[string][]byte{}}
	for keys, forms := range map[string][2]string{
		"st": {"SET k 1", "%020d"},
		"h":  {"HSET k a 1 b 1 c 1", " m%0100d 1"},
		"ef": {"SADD k a b c", " m%0100d"},
		"yz": {"ZADD k 1 a 1 b 1 c", " 1 m%0100d"},
		"lm": {"RPUSH k a b c", " m%0100d"},
	} {
		line := []byte(forms[0])
		for i := range extra {
			line = fmt.Appendf(line, forms[1], i)
		}

		k.ask("DEL k")
		k.ask(string(line))
		for _, key := range keys {
			k.dumps[string(key)] = bytes.Clone(k.ask("DUMP k").Str)
		}
	}
	return k
}

func (k idleKeys) ask(line string) resp.Value { return k.do(parseLine(line)...) }

// prepare restores the keys that a case names, and returns them with its arguments.
func (k idleKeys) prepare(t *testing.T, c useCase) (keys []string, args [][]byte) {
	k.ask("FLUSHALL")
	args = parseLine(strings.Replace(c.line, "$dump", fmt.Sprintf("%q", k.dumps["s"]), 1))

	for _, i := range commandOf(args).AppendKeys(nil, args) {
		key := string(args[i])
		if key == "none" || slices.Contains(keys, key) {
			continue
		}

		ttl := 0
		if key == "t" {
			ttl = 3_600_000
		}
		restore := parseLine(fmt.Sprintf("RESTORE %s %d dump IDLETIME %d", key, ttl, idleAtFirst))
		restore[3] = k.dumps[key]
		if err := k.do(restore...).Err(); err != nil {
			t.Fatal(c.line, err)
		}
		keys = append(keys, key)
	}
	return keys, args
}

// check compares the idle times after a case with what it says. A key that is gone was not used.
func (k idleKeys) check(t *testing.T, c useCase, keys []string, noTouch bool) {
	for _, key := range keys {
		idle := k.ask("OBJECT IDLETIME " + key)
		used := !idle.IsNull() && idle.Int < idleAtFirst-1
		if used != c.counts(key, noTouch) {
			t.Errorf("%s, NO-TOUCH %v: uses %s: %v", c.line, noTouch, key, used)
		}
	}
}

func TestEveryCommandWithKeysHasACaseOfUse(t *testing.T) {
	// A script needs none: it uses what its commands use.
	covered := map[command.ID]bool{}
	for _, c := range useCases(t) {
		covered[commandOf(parseLine(c.line)).ID] = true
	}

	check := func(c *command.Command) {
		if Has(c.ID) && c.Subs == nil && (c.FirstKey > 0 || c.TakesKeys()) && !c.ID.Is(command.Script) && !covered[c.ID] {
			t.Errorf("%s has no case in testdata/uses.list", c.FullName())
		}
	}
	for _, c := range command.All() {
		check(c)
		for _, sub := range c.Subs {
			check(sub)
		}
	}
}

// hearsAll makes the handlers do the lookups that only keyspace events need.
type hearsAll struct{}

func (hearsAll) Wants(engine.Operation) bool              { return true }
func (hearsAll) Hear(engine.Operation, engine.DB, []byte) {}

func TestACommandIsOneUseOrNone(t *testing.T) {
	for name, v := range map[string]struct {
		extra          int
		noTouch, heard bool
	}{
		"small":           {},
		"small, heard":    {heard: true},
		"small, no touch": {noTouch: true},
		"large":           {extra: 1000},
		"large, heard":    {extra: 1000, heard: true},
		"large, no touch": {extra: 1000, noTouch: true},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLocal(t, engine.Options{Shards: 1})
			if v.heard {
				l.eng.Listen(hearsAll{})
			}

			k := newIdleKeys(v.extra, func(args ...[]byte) resp.Value {
				reply, _, err := new(resp.ReplyParser).Next(l.do(args...), nil)
				if err != nil {
					t.Fatal(err)
				}
				return reply
			})

			for _, c := range useCases(t) {
				keys, args := k.prepare(t, c)
				tx := l.eng.LockAny(testSlot)
				if v.noTouch {
					tx.LeaveRecency()
				}
				Run(&Call{Cmd: commandOf(args), Args: args, Slot: testSlot, Tx: tx, W: &l.w, Eng: l.eng, Databases: 16})
				tx.Unlock()

				k.check(t, c, keys, v.noTouch)
				for _, key := range append(keys, "none") {
					if reads := readsOf(l, key); reads > 1 || (reads == 1) != c.counts(key, v.noTouch) {
						t.Errorf("%s: %s has %d reads", c.line, key, reads)
					}
				}
			}
		})
	}
}

func readsOf(l *local, key string) int {
	tx := l.eng.LockAny(testSlot)
	defer tx.Unlock()

	stat, _ := tx.Stat([]byte(key))
	return stat.Reads
}

func TestTheDeadlineThatCompletesAWriteEarnsNoRead(t *testing.T) {
	l := newLocal(t, engine.Options{})
	for _, store := range []string{"SET k v", "HSET k f v", "INCR k"} {
		for _, expire := range []string{"EXPIRE k 60", "EXPIRE k 60 NX"} {
			l.line("DEL k")
			l.line(store)
			l.now += 1000

			for reads := range 3 {
				l.line(expire)
				expect(t, l, "OBJECT IDLETIME k", ":0")
				if got := readsOf(l, "k"); got != reads {
					t.Errorf("%s and %d times %s: %d reads", store, reads+1, expire, got)
				}
			}
		}
	}
}

func TestADeadlineThatTheNodeSetsIsNoUse(t *testing.T) {
	l := newLocal(t, engine.Options{ReplicaShare: 0.2})
	l.line("SET k v EX 600")
	l.now += 5000

	tx := l.eng.LockAny(testSlot)
	tx.SetDeadline([]byte("k"), l.now+60_000)
	tx.Shorten([]byte("k"), l.now+30_000)
	tx.Unlock()

	expect(t, l, "OBJECT IDLETIME k", ":5")
}
