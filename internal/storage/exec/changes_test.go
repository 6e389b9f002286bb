package exec

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

var listedSlot = ring.SlotString("{k}")

func newListing(t *testing.T) *local {
	l := newLocal(t, engine.Options{})
	l.eng.TrackChanges()
	l.eng.ListChanges(true)
	return l
}

// runLines executes commands that are separated by semicolons, one by one or as a script.
func runLines(t *testing.T, l *local, lines string, script bool) {
	t.Helper()

	commands := strings.Split(lines, "; ")
	if script {
		commands = []string{fmt.Sprintf("EVAL %q 2 {k} {k}from", strings.Join(commands, "\n"))}
	}

	for _, line := range commands {
		args := parseLine(line)
		cmd := command.Lookup(args[0])
		if cmd.Subs != nil {
			cmd = cmd.Sub(args[1])
		}

		tx := l.eng.LockAny(listedSlot)
		c := Call{Cmd: cmd, Args: args, Slot: listedSlot, Tx: tx, W: new(resp.Writer), Eng: l.eng, Scripts: lineScripts{}}
		Run(&c)
		tx.Unlock()

		if bytes.HasPrefix(c.W.Buf, []byte("-")) {
			t.Fatalf("%s is answered with %s", line, c.W.Buf)
		}
	}
}

// The table is that of "What counts as a change" in the design of package changes.
func TestKindsOfRecordsThatCommandsAndScriptsLeave(t *testing.T) {
	set := []changes.Kind{changes.Set}
	created := []changes.Kind{changes.Created}
	changed := []changes.Kind{changes.Changed}
	renewed := []changes.Kind{changes.Renewed}

	for _, tc := range []struct {
		before, lines string
		want          []changes.Kind
	}{
		{"GET {k}", "SET {k} 1", set},
		{"SET {k} 1", "SET {k} 2", set},
		{"SET {k} 1", "SET {k} 2; EXPIRE {k} 10", set},
		{"GET {k}", "HSET {k} f 1", created},
		{"GET {k}", "INCR {k}", created},
		{"GET {k}", "APPEND {k} 1", created},
		{"SET {k} 1", "INCR {k}", changed},
		{"SET {k} 1", "APPEND {k} 1", changed},
		{"HSET {k} f 1", "HSET {k} g 2", changed},
		{"SET {k} 1", "DEL {k}", changed},
		{"GET {k}", "DEL {k}", changed},
		{"SET {k} 1", "EXPIRE {k} 10", changed},
		{"SET {k} 1 EX 20", "EXPIRE {k} 10", changed},
		{"SET {k} 1 EX 20", "EXPIRE {k} 30", renewed},
		{"SET {k} 1 EX 20", "PERSIST {k}", renewed},
		{"GET {k}", "EXPIRE {k} 10", nil},
		{"GET {k}", "PEXPIRE {k} 2000 XX", nil},
		{"GET {k}", "PERSIST {k}", nil},
		{"GET {k}", "GETEX {k} EX 10", nil},
		{"GET {k}", "HEXPIRE {k} 10 FIELDS 1 NX", nil},
		{"GET {k}", "HGETEX {k} EX 10 FIELDS 1 f", nil},
		{"GET {k}", "RING META {k} mg - v T10", nil},
		{"GET {k}", "RING META {k} mg - v T-1", changed},
		{"GET {k}", "RING META {k} mg - v T2592001", changed},
		{"GET {k}", "RING META {k} md -", changed},
		{"GET {k}", "EXPIRE {k} 10; HDEL {k} f", changed},
		{"GET {k}", "EXPIRE {k} 1", changed},
		{"GET {k}", "EXPIRE {k} 10 LT", changed},
		{"GET {k}", "GETEX {k} PX 1999", changed},
		{"GET {k}", "HEXPIRE {k} 0 FIELDS 1 f", changed},
		{"GET {k}", "EXPIRE {k} -1", changed},
		{"SET {k} 1", "GET {k}", nil},
	} {
		isOfMemcached := strings.HasPrefix(tc.lines, "RING META")
		for _, script := range []bool{false, !isOfMemcached} {
			l := newListing(t)
			runLines(t, l, tc.before, false)
			l.eng.Changes(listedSlot, true)

			runLines(t, l, tc.lines, script)

			var got []changes.Kind
			for _, r := range l.eng.Changes(listedSlot, false).Records {
				got = append(got, r.Kind)
			}
			if !slices.Equal(got, tc.want) {
				t.Errorf("after %q, %q (script: %t) leaves the kinds %v, want %v", tc.before, tc.lines, script, got, tc.want)
			}
		}
	}
}

func TestValueInDoubtFadesUnderAnyName(t *testing.T) {
	for _, tc := range []struct{ before, lines string }{
		{"SET {k}from old", "RENAME {k}from {k}"},
		{"SET {k}from old", "SET {k} new; RENAME {k}from {k}"},
		{"SET {k}from old", "SET {k} new; COPY {k}from {k} REPLACE"},
		{"SADD {k}from old", "SADD {k} new; SUNIONSTORE {k} {k}from"},
		{"RPUSH {k}from old", "RPUSH {k} new; LMOVE {k}from {k} LEFT LEFT"},
	} {
		for _, script := range []bool{false, true} {
			l := newListing(t)
			runLines(t, l, tc.before, false)
			l.now += 5000
			doubted := l.eng.Stamps().TickToMilli(l.now)
			l.eng.Doubt(listedSlot, doubted)

			runLines(t, l, tc.lines, script)

			l.eng.RemoveOlder(listedSlot, 0, doubted, 0, 1)
			if l.eng.SlotStats(listedSlot).Keys != 0 {
				t.Errorf("after %q (script: %t) the old value counts as new", tc.lines, script)
			}
		}
	}
}
