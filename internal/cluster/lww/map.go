package lww

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/textfile"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// Map is this node's copy of the records of one schema.
type Map[R any] struct {
	r       *Replicator
	schema  Schema[R]
	learned func()       // may be nil
	wake    await.Signal // there is something for run
	path    string       // "": not saved

	mu       sync.Mutex
	records  []R // replaced, never written
	digest   uint64
	greatest uint64 // of all stamps that were seen
	todo     chores[R]
}

// chores are what a map's goroutine has yet to do.
type chores[R any] struct {
	push    []R                      // writes of this node, for everybody
	compare map[topology.NodeID]bool // members to compare digests with
	save    bool
}

// Open loads a map and registers its command; r then keeps it in step with the other members. It must
// be called while the node opens.
// learned, which may be nil, is called without a lock after a peer's records have changed the map.
func Open[R any](r *Replicator, schema Schema[R], learned func()) *Map[R] {
	m := &Map[R]{r: r, schema: schema, learned: learned, wake: await.NewSignal()}
	if r.o.DataDir != "" {
		m.path = filepath.Join(r.o.DataDir, schema.File)
	}
	records, err := m.load()
	if err != nil {
		r.o.Logger.Warn("cannot read the saved "+schema.Name+"; the other members will supply theirs", "error", err)
	}
	m.set(schema.Merge(records, nil))
	r.maps = append(r.maps, m)
	r.o.Handle(schema.Command, m.answer)
	return m
}

// Saved returns the records that Open will find, for whoever needs them earlier. Open reports faults.
func Saved[R any](dataDir string, schema Schema[R]) []R {
	if dataDir == "" {
		return nil
	}

	m := Map[R]{schema: schema, path: filepath.Join(dataDir, schema.File)}
	records, _ := m.load()
	return schema.Merge(records, nil)
}

func (m *Map[R]) load() ([]R, error) {
	if m.path == "" {
		return nil, nil
	}
	text, err := os.ReadFile(m.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	records, err := m.schema.fileCodec().Decode(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", m.path, err)
	}
	return records, nil
}

func (m *Map[R]) save() error {
	if m.path == "" {
		return nil
	}
	var text bytes.Buffer
	if err := json.Indent(&text, m.schema.fileCodec().Append(nil, m.Records()), "", " "); err != nil {
		return err
	}
	text.WriteByte('\n')
	return textfile.Replace(m.path, text.Bytes())
}

// set runs under mu, or before there is anybody else.
func (m *Map[R]) set(records []R) {
	m.records, m.digest = records, m.schema.Sum(records)
	for _, r := range records {
		m.greatest = max(m.greatest, m.schema.Stamp(r))
	}
}

// Records returns the records, tombstones included. They must not be written.
func (m *Map[R]) Records() []R {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.records
}

func (m *Map[R]) empty() bool { return len(m.Records()) == 0 }

// Digest is the same on members that have the same records.
func (m *Map[R]) Digest() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.digest
}

// Write merges in the records that change returns, and has them saved and sent to all members. change
// gets the current records and a stamp above all of theirs, and runs under the map's lock.
func (m *Map[R]) Write(change func(records []R, stamp uint64) []R) {
	m.mu.Lock()
	defer m.mu.Unlock()
	clock := uint64(max(m.r.o.Now(), 0))
	written := change(m.records, max(m.greatest+1, clock))
	if len(written) == 0 {
		return
	}
	m.set(m.schema.Merge(m.records, written))
	m.todo.push = m.schema.Merge(m.todo.push, written)
	m.todo.save = true
	m.wake.Notify()
}

// merge takes the records of a peer, and returns the result.
func (m *Map[R]) merge(records []R) (all []R, digest uint64) {
	m.mu.Lock()
	before := m.digest
	if len(records) > 0 {
		m.set(m.schema.Merge(m.records, records))
	}
	all, digest = m.records, m.digest
	changed := digest != before
	m.todo.save = m.todo.save || changed
	m.mu.Unlock()

	if changed {
		m.wake.Notify()
		if m.learned != nil {
			m.learned()
		}
	}
	return all, digest
}

// CompareWith has the records compared with a member's, in the background.
func (m *Map[R]) CompareWith(id topology.NodeID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.todo.compare == nil {
		m.todo.compare = map[topology.NodeID]bool{}
	}
	m.todo.compare[id] = true
	m.wake.Notify()
}

func (m *Map[R]) takeChores() chores[R] {
	m.mu.Lock()
	defer m.mu.Unlock()
	todo := m.todo
	m.todo = chores[R]{}
	return todo
}
