package control

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/await"
	"github.com/ringcache/ringcache/internal/textfile"
	"github.com/ringcache/ringcache/internal/topology"
)

// pinFile keeps the pins in the data directory. They need no proof as entries do:
// a record of before loses to any that was written since.
const pinFile = "pins.json"

// maxPinFile bounds what is read of it, in bytes: a record for each slot takes less.
const maxPinFile = 32 << 20

// pinBoard is what this node knows of pins: a map of last writers, exchanged among
// the members. While members differ, their Views do, and the barrier waits for
// agreement slot by slot, so a difference delays and never serves twice.
type pinBoard struct {
	wake await.Signal // there is something for pinLoop
	path string       // file that keeps them; "": none

	mu       sync.Mutex
	records  []topology.PinRecord // sorted by slot; replaced, never written
	digest   uint64
	greatest uint64                   // stamp that was seen
	out      []topology.PinRecord     // changes of this node, for everybody
	meet     map[topology.NodeID]bool // members to compare pins with
	hinted   time.Time
	unsaved  bool
}

func (b *pinBoard) open(path string) error {
	b.wake, b.path, b.meet = await.NewSignal(), path, map[topology.NodeID]bool{}
	b.digest = topology.PinsDigest(nil)
	if path == "" {
		return nil
	}
	records, err := loadPins(path)
	b.set(topology.MergePins(records, nil))
	return err
}

// loadPins reads the file; one that is not there gives none.
func loadPins(path string) ([]topology.PinRecord, error) {
	file, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err == nil && file.Size() > maxPinFile:
		err = fmt.Errorf("%s has %d bytes, limit %d", path, file.Size(), maxPinFile)
	}
	if err != nil {
		return nil, err
	}
	text, err := textfile.Read(path)
	if err != nil {
		return nil, err
	}
	var records []topology.PinRecord
	if err := json.Unmarshal(text, &records); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	for i := range records {
		if err := records[i].Validate(); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	return records, nil
}

// set runs under mu, or before there is anybody else.
func (b *pinBoard) set(records []topology.PinRecord) {
	b.records, b.digest = records, topology.PinsDigest(records)
	for i := range records {
		b.greatest = max(b.greatest, records[i].Stamp)
	}
}

// now gives the records, which must not be written, and their digest.
func (b *pinBoard) now() ([]topology.PinRecord, uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.records, b.digest
}

// slots lists the pinned slots; those of one group, unless it is "".
func (b *pinBoard) slots(group string) (slots []uint16) {
	records, _ := b.now()
	for i := range records {
		if r := &records[i]; len(r.Nodes) > 0 && (group == "" || r.Group == group) {
			slots = append(slots, r.Slot)
		}
	}
	return slots
}

// write makes records of this node the latest of their slots and has them told to
// everybody. now is in ms.
func (b *pinBoard) write(by topology.NodeID, now int64, slots []uint16, nodes []topology.NodeID, group string) {
	b.mu.Lock()
	stamp := max(b.greatest+1, uint64(max(now, 0)))
	news := make([]topology.PinRecord, len(slots))
	for i, s := range slots {
		news[i] = topology.PinRecord{Slot: s, Stamp: stamp, Writer: by, Group: group, Nodes: nodes}
	}
	b.set(topology.MergePins(b.records, news))
	b.out, b.unsaved = topology.MergePins(b.out, news), true
	b.mu.Unlock()
	b.wake.Notify()
}

// merge takes records of a peer and tells whether any was new.
func (b *pinBoard) merge(records []topology.PinRecord) (changed bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	before := b.digest
	if len(records) > 0 {
		b.set(topology.MergePins(b.records, records))
	}
	if before != b.digest {
		b.unsaved = true
		b.wake.Notify() // to have them saved
	}
	return before != b.digest
}

// exchangeWith asks pinLoop to compare pins with a member.
func (b *pinBoard) exchangeWith(id topology.NodeID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.meet[id] = true
	b.wake.Notify()
}

// take gives what pinLoop has to do, once.
func (b *pinBoard) take() (out []topology.PinRecord, meet map[topology.NodeID]bool, save []topology.PinRecord, unsaved bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	out, meet, save, unsaved = b.out, b.meet, b.records, b.unsaved
	b.out, b.meet, b.unsaved = nil, map[topology.NodeID]bool{}, false
	return out, meet, save, unsaved
}
