package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const tallyFile = "tally.json"

// tally is the figures of one fault, or their sum. Harm and lags count keys, once in each fault; excuses count answers.
type tally struct {
	Faults   int
	Harmful  int // faults with any harm, unless two machines were out
	Replaced int // faults in which the node lost its slots

	Starts map[string]outcomes // by the rows of the table

	Answered int
	Failed   int

	Harm       map[harm]int
	Lags       int
	LongestLag time.Duration

	FailedCallsRan int
	TTLsRanOut     int
	ChangesUndone  int
}

// The rows of the table that are no moves. Harm with two machines out stands only in its row.
const (
	restRow   = "at rest"
	twoOutRow = "two machines out"
)

// outcomes is a row of the table.
type outcomes struct{ Faults, Harmful int }

func (t *tally) addStart(row string, o outcomes) {
	if t.Starts == nil {
		t.Starts = map[string]outcomes{}
	}
	t.Starts[row] = outcomes{t.Starts[row].Faults + o.Faults, t.Starts[row].Harmful + o.Harmful}
}

func (t *tally) add(other tally) {
	t.Faults += other.Faults
	t.Harmful += other.Harmful
	t.Replaced += other.Replaced
	t.Answered += other.Answered
	t.Failed += other.Failed

	for row, o := range other.Starts {
		t.addStart(row, o)
	}

	for h, keys := range other.Harm {
		t.addHarm(h, keys)
	}
	t.Lags += other.Lags
	t.LongestLag = max(t.LongestLag, other.LongestLag)

	t.FailedCallsRan += other.FailedCallsRan
	t.TTLsRanOut += other.TTLsRanOut
	t.ChangesUndone += other.ChangesUndone
}

func (t *tally) addHarm(h harm, keys int) {
	if t.Harm == nil {
		t.Harm = map[harm]int{}
	}
	t.Harm[h] += keys
}

func (t *tally) addExcuses(e excuses) {
	if e&failedCallRan != 0 {
		t.FailedCallsRan++
	}
	if e&ttlRanOut != 0 {
		t.TTLsRanOut++
	}
	if e&changeUndone != 0 {
		t.ChangesUndone++
	}
}

// findings describes the harm and the lags.
func (t *tally) findings() string {
	var parts []string
	for _, h := range []harm{lost, oldValue, returned, secondHolder, invented} {
		if t.Harm[h] > 0 {
			parts = append(parts, fmt.Sprint(h, " ", t.Harm[h]))
		}
	}

	text := "no harm"
	if len(parts) > 0 {
		text = "HARM: " + strings.Join(parts, ", ")
	}
	if t.Lags > 0 {
		text += fmt.Sprintf("; LAGS of replication to explain: %d, up to %v", t.Lags, t.LongestLag.Round(time.Millisecond))
	}

	return text
}

func (t *tally) calls() string {
	return fmt.Sprintf("%d calls were answered, and %d failed. Excused: %d by a failed call, %d by a TTL, %d by the last second.",
		t.Answered, t.Failed, t.FailedCallsRan, t.TTLsRanOut, t.ChangesUndone)
}

func (t *tally) print(out io.Writer) {
	printRow := func(row string) {
		fmt.Fprintf(out, "%-18s %6d %9d\n", row, t.Starts[row].Faults, t.Starts[row].Harmful)
	}
	fmt.Fprintf(out, "\n%-18s %6s %9s\n", "the fault began", "faults", "with harm")

	inMove := 0
	printRow(restRow)
	for _, kind := range moveKinds {
		printRow(kind.row())
		inMove += t.Starts[kind.row()].Faults
	}
	printRow(twoOutRow)

	single := t.Faults - t.Starts[twoOutRow].Faults
	fmt.Fprintf(out, "\n%d of %d faults of one machine did harm; %d began in a move. Of all, %d replaced their node.\n", t.Harmful, single, inMove, t.Replaced)
	fmt.Fprintf(out, "Keys: %s.\n%s\n", t.findings(), t.calls())
}

func (t *tally) save(folder string) error {
	text, err := json.Marshal(t)
	if err != nil {
		return err
	}

	return os.WriteFile(filepath.Join(folder, tallyFile), text, 0o644)
}

// loadTally returns what a run has saved, which is nothing before its first fault is judged.
func loadTally(folder string) (t tally, err error) {
	text, err := os.ReadFile(filepath.Join(folder, tallyFile))
	if errors.Is(err, fs.ErrNotExist) {
		return t, nil
	}
	if err != nil {
		return t, err
	}

	err = json.Unmarshal(text, &t)
	return t, err
}
