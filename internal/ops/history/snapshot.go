package history

import (
	"bytes"
	"compress/lzw"
	"crypto/sha256"
	"encoding/json"
	"io"
	"math"
	"slices"
	"sort"
	"unsafe"
)

const (
	// maxSnapshotBytes bounds the snapshots of a track, and maxUnpacked the JSON of one.
	maxSnapshotBytes = 192 << 10
	maxUnpacked      = 1 << 20
	// notableWeight is how much more a notable snapshot counts when they are thinned.
	notableWeight = 16
)

// Snapshot is a value that does not fit into a row, such as a node's part of the slot map. It
// holds until the next one of its kind.
type Snapshot struct {
	Kind    string `json:"kind"`
	At      int64  `json:"at"`
	Notable bool   `json:"notable,omitempty"` // it was taken because something happened
	Data    []byte `json:"data"`              // never modified
}

// Packer encodes the values of one kind of snapshot. Most are the same as the one before, and are not compressed again.
// It is not safe for concurrent use.
type Packer struct {
	sum  [sha256.Size]byte
	data []byte
	lzw  *lzw.Writer // its table is larger than most snapshots
}

// Pack encodes a value as JSON and LZW. Deflate would take a megabyte to do it.
func (p *Packer) Pack(value any) []byte {
	text, _ := json.Marshal(value) // Unpack reports what could not be encoded
	sum := sha256.Sum256(text)
	if sum == p.sum {
		return p.data
	}

	var b bytes.Buffer
	if p.lzw == nil {
		p.lzw = new(lzw.Writer)
	}
	p.lzw.Reset(&b, lzw.LSB, 8)
	_, _ = p.lzw.Write(text)
	_ = p.lzw.Close()

	p.sum = sum
	p.data = bytes.Clone(b.Bytes())

	return p.data
}

// Unpack decodes the value.
func (s Snapshot) Unpack(into any) error {
	return json.NewDecoder(io.LimitReader(lzw.NewReader(bytes.NewReader(s.Data), lzw.LSB, 8), maxUnpacked)).Decode(into)
}

// size allows for the spare capacity of the list.
func (s Snapshot) size() int { return 2*int(unsafe.Sizeof(s)) + len(s.Kind) + cap(s.Data) }

// Snapshots returns those after one time, up to another. They are valid until the next change.
func (t *Track) Snapshots(from, to int64) []Snapshot {
	rest := t.snapshots[sort.Search(len(t.snapshots), func(i int) bool { return t.snapshots[i].At > from }):]
	return rest[:sort.Search(len(rest), func(i int) bool { return rest[i].At > to })]
}

// SnapshotAt returns the snapshot of a kind that held at a time.
func (t *Track) SnapshotAt(kind string, at int64) (Snapshot, bool) {
	for _, s := range slices.Backward(t.Snapshots(math.MinInt64, at)) {
		if s.Kind == kind {
			return s, true
		}
	}
	return Snapshot{}, false
}

// AddSnapshot stores a snapshot once, and thins the others if there is no room.
func (t *Track) AddSnapshot(s Snapshot) {
	if old, ok := t.SnapshotAt(s.Kind, s.At); ok && old.At == s.At {
		return
	}
	t.snapshots = slices.Insert(t.snapshots, len(t.Snapshots(math.MinInt64, s.At)), s)
	for t.snapshotBytes += s.size(); t.snapshotBytes > maxSnapshotBytes; {
		t.dropSnapshot(t.expendableSnapshot())
	}
}

// expendableSnapshot picks the one that held for the shortest time, for its age and its size,
// unless it ends a long gap. The first and the latest of each kind go last.
func (t *Track) expendableSnapshot() (index int) {
	type place struct {
		index int
		gap   int64 // since the one before; 0 for the first
	}
	now, least, previous := t.snapshots[len(t.snapshots)-1].At, math.Inf(1), map[string]place{}
	for i, next := range t.snapshots {
		p, ok := previous[next.Kind]
		if !ok {
			previous[next.Kind] = place{index: i}
			continue
		}
		s := &t.snapshots[p.index]
		previous[next.Kind] = (place{i, next.At - s.At})
		if p.gap == 0 {
			continue
		}
		held := float64(next.At - s.At)
		worth := max(held, math.Sqrt(held*float64(p.gap))) / float64(now-s.At+FineFor) / float64(s.size())
		if s.Notable {
			worth *= notableWeight
		}
		if worth < least {
			index, least = p.index, worth
		}
	}
	return index
}

// forgetSnapshots drops those that ended by a time. One that still held begins then.
func (t *Track) forgetSnapshots(before int64) {
	held := map[string]bool{}
	for i := len(t.Snapshots(math.MinInt64, before)) - 1; i >= 0; i-- {
		if s := &t.snapshots[i]; held[s.Kind] {
			t.dropSnapshot(i)
		} else {
			held[s.Kind], s.At = true, before
		}
	}
	if cap(t.snapshots) > 2*len(t.snapshots) {
		t.snapshots = slices.Clone(t.snapshots)
	}
}

func (t *Track) dropSnapshot(i int) {
	t.snapshotBytes -= t.snapshots[i].size()
	t.snapshots = slices.Delete(t.snapshots, i, i+1)
}
