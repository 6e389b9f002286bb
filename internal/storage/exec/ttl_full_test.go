package exec

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// ttlChange is a way to change a TTL. In its lines K stands for a key.
type ttlChange struct {
	create, change, ask, want string
	grows                     bool
}

const (
	changedKeys  = 100
	inNinetyDays = "7776000"
)

var ttlChanges = func() map[string]ttlChange {
	value := strings.Repeat("v", 300)
	plain := "SET K " + value
	timed := plain + " EX 900"
	hash := "HSET K f " + value
	timedHash := "HSETEX K EX 900 FIELDS 1 f " + value

	var manyFields strings.Builder
	for i := range 20 {
		fmt.Fprintf(&manyFields, " f%d %s", i, value)
	}

	const ttl, fieldTTL = "TTL K", "HTTL K FIELDS 1 f"

	return map[string]ttlChange{
		"EXPIRE":           {plain, "EXPIRE K 60", ttl, ":60", true},
		"EXPIRE, far":      {timed, "EXPIRE K " + inNinetyDays, ttl, ":" + inNinetyDays, true},
		"EXPIRE, a hash":   {hash, "EXPIRE K 60", ttl, ":60", true},
		"EXPIRE, in pages": {hash + manyFields.String(), "EXPIRE K 60", ttl, ":60", true},
		"EXPIRE, renewal":  {timed, "EXPIRE K 1800", ttl, ":1800", false},
		"GETEX":            {plain, "GETEX K EX 60", ttl, ":60", true},
		"GETEX, nearer":    {plain + " EX " + inNinetyDays, "GETEX K EX 60", ttl, ":60", false},
		"GETEX PERSIST":    {timed, "GETEX K PERSIST", ttl, ":-1", false},
		"PERSIST":          {timed, "PERSIST K", ttl, ":-1", false},
		"PERSIST, a hash":  {hash + manyFields.String() + "\nEXPIRE K 900", "PERSIST K", ttl, ":-1", false},
		"memcached's mg":   {plain, `RING META K mg "" T60`, ttl, ":60", true},
		"HEXPIRE":          {hash, "HEXPIRE K 60 FIELDS 1 f", fieldTTL, ":60", true},
		"HEXPIRE, renewal": {timedHash, "HEXPIRE K 60 FIELDS 1 f", fieldTTL, ":60", false},
		"HGETEX":           {hash, "HGETEX K EX 60 FIELDS 1 f", fieldTTL, ":60", true},
		"HPERSIST":         {timedHash, "HPERSIST K FIELDS 1 f", fieldTTL, ":-1", false},
	}
}()

// fullNode refuses writes. It has the keys of one ttlChange, and many tiny ones.
type fullNode struct {
	*local
	tiny int
}

func newFullNode(t *testing.T, create string) fullNode {
	n := fullNode{local: newLocal(t, engine.Options{MaxBytes: 1 << 20, Shards: 1, Policy: "noeviction"})}
	for i := range changedKeys {
		for line := range strings.Lines(create) {
			if reply := n.about(i, line); isOOM(reply) {
				t.Fatalf("%.40s gets %q, want room for it", line, reply)
			}
		}
	}

	for !isOOM(string(n.line(fmt.Sprintf("SET t%d 1", n.tiny)))) {
		n.tiny++
	}

	return n
}

func isOOM(reply string) bool { return strings.HasPrefix(reply, "-OOM") }

// about runs a line on key i.
func (n fullNode) about(i int, line string) string {
	return string(n.line(strings.Replace(line, " K", fmt.Sprint(" key", i), 1)))
}

func (n fullNode) useUpReserve() {
	for i := range n.tiny {
		n.line(fmt.Sprintf("EXPIRE t%d %s", i, inNinetyDays))
	}
}

// try makes the change for all keys, and counts those that get an error. Any other must have the new TTL.
func (n fullNode) try(t *testing.T, c ttlChange) (refused int) {
	for i := range changedKeys {
		reply := n.about(i, c.change)
		changed := strings.HasSuffix(n.about(i, c.ask), c.want+"\r\n")
		if changed == isOOM(reply) {
			t.Fatalf("key %d gets %.40q and its TTL has changed: %v; want either OOM or the new TTL", i, reply, changed)
		}
		if !changed {
			refused++
		}
	}

	return refused
}

func TestFullNodeTakesEveryChangeOfATTL(t *testing.T) {
	for name, c := range ttlChanges {
		t.Run(name, func(t *testing.T) {
			if refused := newFullNode(t, c.create).try(t, c); refused > 0 {
				t.Errorf("%d of %d changes are refused, want none", refused, changedKeys)
			}
		})
	}
}

func TestChangeOfATTLIsMadeOrRefusedOnceTheReserveIsUsedUp(t *testing.T) {
	refusals := map[string]int{} // by command; a record may also find its few bytes in its own segment

	for name, c := range ttlChanges {
		t.Run(name, func(t *testing.T) {
			n := newFullNode(t, c.create)
			n.useUpReserve()

			refused := n.try(t, c)
			if c.grows {
				refusals[strings.Fields(c.change)[0]] += refused
			} else if refused > 0 {
				t.Errorf("%d of %d changes are refused, want none: they need no more bytes", refused, changedKeys)
			}
		})
	}

	for name, refused := range refusals {
		if refused == 0 {
			t.Errorf("%s is never refused, want the test to reach its error", name)
		}
	}
}

// lineQueue is a transaction in database 0.
type lineQueue []string

func (q lineQueue) Len() int       { return len(q) }
func (lineQueue) DB(int) engine.DB { return 0 }

func (q lineQueue) Command(i int) (*command.Command, [][]byte) {
	args := parseLine(q[i])

	return command.Lookup(args[0]), args
}

func TestFullNodeRunsATransactionThatOnlyChangesTTLs(t *testing.T) {
	n := newFullNode(t, "SET K "+strings.Repeat("v", 3000)+"\nHSETEX hash EX 900 FIELDS 1 timed v\nHSET hash plain v")
	n.line("EXPIRE key0 900")

	want := func(runs bool, lines ...string) {
		t.Helper()
		tx := n.eng.LockAny(testSlot)
		defer tx.Unlock()

		if got := Claim(n.eng, tx, lineQueue(lines), &resp.Writer{Proto: 2}); got != runs {
			t.Errorf("%q may run: %v, want %v", lines, got, runs)
		}
	}

	want(true, "GET key1", "EXPIRE key1 60", "DEL key2")
	want(false, "INCR counter", "EXPIRE key1 60")

	n.useUpReserve()
	want(true, "GETEX key0 EX 1800", "PERSIST key0")
	want(false, "EXPIRE key1 60", "EXPIRE key2 60")

	// Beside a renewal, for which no memory is left to claim.
	for line, runs := range map[string]bool{
		"HEXPIRE hash 60 FIELDS 2 timed absent": true,
		"HEXPIRE hash 60 XX FIELDS 1 plain":     true,
		"HEXPIRE hash 0 FIELDS 1 plain":         true,
		"HEXPIRE absent 60 FIELDS 1 plain":      true,
		"HGETEX hash EX 60 FIELDS 1 timed":      true,
		"HGETEX hash PERSIST FIELDS 1 plain":    true,
		"HGETEX hash FIELDS 1 plain":            true,
		"EXPIRE key1 60 XX":                     true,
		"EXPIRE key1 0":                         true,
		"GETEX key1":                            true,
		"GETEX key1 PERSIST":                    true,
		"EVAL_RO script 1 key1":                 true,
		"HEXPIRE hash 60 FIELDS 2 timed plain":  false,
		"HGETEX hash EX 60 FIELDS 1 plain":      false,
		"EXPIRE key1 60 LT":                     false,
		"GETEX key1 EX 60":                      false,
		"EVAL script 1 key1":                    false,
	} {
		want(runs, "EXPIRE key0 1800", line)
	}
	want(true, "GET key1", "EVAL script 1 key0")
}
