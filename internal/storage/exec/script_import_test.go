package exec

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// lineScripts run a script that has a command on each line. They go on after errors, and return the last reply.
type lineScripts struct{ Scripts }

func (lineScripts) Run(r *Script) {
	var w resp.Writer
	for line := range strings.Lines(string(r.Source)) {
		w = resp.Writer{Buf: w.Buf[:0], Proto: 2}
		r.Call(parseLine(line), &w)
	}

	r.W.Raw(w.Buf)
}

// importingSlot is the slot of {k}. It has the large values {k}0 and following, and all its other keys may be elsewhere.
type importingSlot struct {
	t   *testing.T
	eng *engine.Engine
}

// largeValues of a MiB each are more than the undo logs can hold.
const largeValues = 70

func newImportingSlot(t *testing.T, values int) importingSlot {
	eng := newLocal(t, engine.Options{MaxBytes: 256 << 20, MaxValue: 1 << 20}).eng
	slot := ring.SlotString("{k}")

	for i := range values {
		if err := eng.Set(slot, fmt.Appendf(nil, "{k}%d", i), make([]byte, 1<<20), 0); err != nil {
			t.Fatal(err)
		}
	}
	eng.TrackChanges()
	eng.OpenWindow(slot, engine.MaxWindowKeys)

	return importingSlot{t, eng}
}

// attempt returns the reply to a script, and the names that it has lacked.
func (s importingSlot) attempt(script string) (reply string, lacking []string) {
	tx, err := s.eng.Lock(ring.SlotString("{k}"))
	if err != nil {
		s.t.Fatal(err)
	}
	defer tx.Unlock()

	c := Call{Cmd: command.ByID(command.Eval), Args: [][]byte{[]byte("EVAL"), []byte(script), []byte("1"), []byte("{k}")},
		Slot: tx.Slot(), Tx: tx, W: new(resp.Writer), Eng: s.eng, Scripts: lineScripts{}, Databases: 16, Attempts: NewAttempts()}
	Run(&c)

	for _, name := range c.Lacking {
		lacking = append(lacking, string(name))
	}
	slices.Sort(lacking)

	return string(c.W.Buf), lacking
}

func (s importingSlot) wantKeys(want int64) {
	s.t.Helper()
	if got := s.eng.SlotStats(ring.SlotString("{k}")).Keys; got != want {
		s.t.Errorf("the slot has %d keys, want %d", got, want)
	}
}

// numbered returns a line for each number below n.
func numbered(format string, n int) string {
	var lines strings.Builder
	for i := range n {
		fmt.Fprintf(&lines, format+"\n", i)
	}

	return lines.String()
}

func TestAttemptCollectsEveryKeyThatItLacksOnce(t *testing.T) {
	s := newImportingSlot(t, 1)

	reply, lacking := s.attempt("GET {k}a\nMGET {k}a {k}0 {k}b\nSET {k}overwritten v\nINCR {k}c\nRENAME {k}0 {k}d")
	if want := []string{"{k}a", "{k}b", "{k}c", "{k}d"}; reply != "" || !slices.Equal(lacking, want) {
		t.Errorf("the reply is %q and it lacks %q, want none and %q", reply, lacking, want)
	}
	s.wantKeys(1)

	if _, lacking := s.attempt("DEL {k}c {k}overwritten"); len(lacking) != 2 {
		t.Errorf("the next attempt lacks %q, want both keys: writes that were undone must not keep them out", lacking)
	}
}

func TestAttemptThatIsUndoneLogsNoChange(t *testing.T) {
	s := newImportingSlot(t, 0)

	s.attempt("SET {k}written v\nGET {k}read\nEXPIRE {k}renewed 60")
	if listed := s.eng.ListedIn(ring.SlotString("{k}")); listed != 0 {
		t.Errorf("the change log lists %d keys, want none", listed)
	}
}

func TestAttemptCollectsABoundedNumberOfNames(t *testing.T) {
	const nameSize = 1000

	_, lacking := newImportingSlot(t, 0).attempt(numbered("EXISTS {k}%0997d", 2*maxLackingBytes/nameSize))
	if want := maxLackingBytes/(nameSize+lackingOverhead) + 1; len(lacking) != want {
		t.Errorf("it has collected %d names, want %d", len(lacking), want)
	}
}

func TestAttemptThatLacksAKeyStopsWhileItCanBeUndone(t *testing.T) {
	s := newImportingSlot(t, largeValues)

	if reply, lacking := s.attempt("GET {k}a\n" + numbered("DEL {k}%d", largeValues)); reply != "" || len(lacking) != 1 {
		t.Errorf("the reply is %q and it lacks %q, want none and {k}a", reply, lacking)
	}
	s.wantKeys(largeValues)
}

func TestScriptThatCannotBeUndoneIsNotRepeated(t *testing.T) {
	for last, want := range map[string]string{
		"DEL {k}a":  ":0\r\n", // a flush goes on
		"INCR {k}a": "-" + errKeysElsewhere + notUndone + "\r\n",
	} {
		s := newImportingSlot(t, largeValues)

		if reply, lacking := s.attempt(numbered("DEL {k}%d", largeValues) + last); reply != want || lacking != nil {
			t.Errorf("%s: the reply is %q and it lacks %q, want %q and nothing", last, reply, lacking, want)
		}
		s.wantKeys(0)
	}
}
