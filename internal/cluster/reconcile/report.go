package reconcile

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Report is what a process tells the next owner of slots, or its own next process.
type Report struct {
	Now     int64 // the writer's clock, on which all other times are
	Stamp   Stamp // the same moment
	Started int64 // since when the node has run, restarts with a warm file included
	Roster  *Roster

	// Partial says that the writer has copies from its warm file that it does not report yet.
	Partial bool `json:",omitempty"`

	Absent []Absence `json:",omitempty"`
	Lost   []Loss    `json:",omitempty"`
	Purges []Purge   `json:",omitempty"` // that the writer has heard of lately

	Copies []Copy `json:"-"` // in the order of their slots
}

// Absence says until when a node is waited for.
type Absence struct {
	ID    topology.NodeID
	Until int64
}

// Loss says that a process has vanished after it asked for some slots. Writer.Since is when it did.
type Loss struct {
	Writer changes.Writer
	Slots  []ring.Range
}

// Purge is an engine.Purge whose prefix need not be text.
type Purge struct {
	Scope []byte
	At    Stamp
}

// PurgesOf converts those of an engine.
func PurgesOf(all []engine.Purge) (purges []Purge) {
	for _, p := range all {
		purges = append(purges, Purge{[]byte(p.Scope()), p.At})
	}
	return purges
}

// EnginePurges reverses PurgesOf.
func (r *Report) EnginePurges() (purges []engine.Purge) {
	for _, p := range r.Purges {
		purges = append(purges, engine.Purge{Prefix: engine.PrefixOf(changes.Scope(p.Scope)), At: p.At})
	}
	return purges
}

// Any tells whether a copy satisfies a condition.
func (r *Report) Any(is func(Copy) bool) bool { return slices.ContainsFunc(r.Copies, is) }

// Localize moves all times to the reader's clock, on which Now was between sent and received.
func (r *Report) Localize(sent, received int64) {
	late := func(t *int64) {
		if *t != 0 {
			*t = max(*t+received-r.Now, 1)
		}
	}

	late(&r.Started)
	for i := range r.Absent {
		r.Absent[i].Until += sent - r.Now
	}

	if r.Roster != nil {
		roster := *r.Roster
		roster.Open = slices.Clone(roster.Open)
		for i := range roster.Open {
			late(&roster.Open[i].Back)
		}
		late(&roster.Last.Back)
		late(&roster.Cluster.Founded)

		roster.Cluster.Newcomers = slices.Clone(roster.Cluster.Newcomers)
		for i := range roster.Cluster.Newcomers {
			late(&roster.Cluster.Newcomers[i].Met)
		}
		r.Roster = &roster
	}
	r.Now = received
}

// Encode writes the report. Numbers are unsigned varints.
//
//	length, and all but the copies in JSON
//	length, and for each copy: entries, marks
//	the histories: see changes.Append
func (r *Report) Encode() []byte {
	head, _ := json.Marshal(r) // all of its values can be encoded

	var counts []byte
	histories := make([]changes.Slot, len(r.Copies))
	for i, c := range r.Copies {
		counts = binary.AppendUvarint(counts, uint64(c.Entries))
		counts = binary.AppendUvarint(counts, uint64(c.Marks))
		histories[i] = changes.Slot{Number: c.Slot, History: c.History}
	}

	encoded := append(binary.AppendUvarint(nil, uint64(len(head))), head...)
	encoded = append(binary.AppendUvarint(encoded, uint64(len(counts))), counts...)
	return changes.Append(encoded, histories)
}

var errCutOff = errors.New("it is cut off")

// Decode reads what Encode writes.
func Decode(encoded []byte) (*Report, error) {
	r := new(Report)
	if err := r.decode(encoded); err != nil {
		return nil, fmt.Errorf("%w: report of slots (%d bytes): %w", errs.ErrProtocol, len(encoded), err)
	}
	return r, nil
}

func (r *Report) decode(encoded []byte) error {
	head, rest := cutSection(encoded)
	counts, rest := cutSection(rest)
	if err := json.Unmarshal(head, r); err != nil {
		return err
	}

	histories, err := changes.Parse(rest)
	if err != nil {
		return err
	}

	var pool Pool
	r.Copies = slices.Grow(r.Copies, len(histories))
	for _, slot := range histories {
		var numbers [2]uint64
		for i := range numbers {
			n, size := binary.Uvarint(counts)
			if (size <= 0) || (int64(n) < 0) {
				return errCutOff
			}
			numbers[i] = n
			counts = counts[size:]
		}
		r.Copies = append(r.Copies, Copy{pool.Share(slot.History), int64(numbers[0]), slot.Number, Marks(numbers[1])})
	}
	return nil
}

// cutSection reads a length and so many bytes. It returns nothing if they are not there.
func cutSection(data []byte) (section, rest []byte) {
	length, size := binary.Uvarint(data)
	if (size <= 0) || (length > uint64(len(data)-size)) {
		return nil, nil
	}
	return data[size:][:length], data[size:][length:]
}
