package dispatch

import (
	"errors"
	"math"
	"strings"
	"time"
	"unsafe"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// This file feeds the detector of hot keys, and answers for their copies.

// sample is a command that the detector has picked.
type sample struct {
	weight uint32        // 0: it was not picked
	began  time.Duration // only while HOTKEYS START records
}

// startSample takes the result of Detector.Pick, before the command runs.
func (d *Dispatcher) startSample(picked bool, slot uint16) (s sample) {
	if picked {
		s = d.picked(slot)
	}
	return s
}

func (d *Dispatcher) picked(slot uint16) sample {
	weight := d.observers.Detector.Weight(slot)
	if d.observers.Detector.Forced() {
		return sample{weight, max(d.clock.Elapsed(), 1)}
	}
	return sample{weight: weight}
}

// count adds a picked command that has run. keys is how many share its time.
func (d *Dispatcher) count(s sample, db dbkey.DB, slot uint16, key string, write bool, size, keys int) {
	key = dbkey.NameString(db, key)
	d.observers.Detector.Add(slot, key, s.weight, write, size)
	if s.began > 0 {
		// A copy, so that the key may stay on its caller's stack.
		d.observers.HotKeys.Record(strings.Clone(key), s.weight, size, (d.clock.Elapsed()-s.began)/time.Duration(keys))
	}
}

// countCommand counts the keys of a picked command whose slot is locked.
func (d *Dispatcher) countCommand(s sample, r *request, tx *engine.Txn, replySize int) {
	if r.cmd.Parent != nil || r.cmd.Subs != nil { // OBJECT and MEMORY only inspect
		return
	}
	var room [32]int
	keys, size := r.cmd.AppendKeys(room[:0], r.args), max(replySize, 0)
	for _, arg := range r.args {
		size += len(arg)
	}
	for _, k := range keys {
		own := size
		if len(keys) > 1 {
			stored, _ := tx.Size(r.args[k])
			own = min(size, len(r.args[k])+stored)
		}
		d.count(s, r.db, d.eng.Sharding.Slot(r.args[k]), borrow(r.args[k]), !r.cmd.Flags.Has(command.ReadOnly), own, len(keys))
	}
}

// borrow returns bytes as a string, for a callee that does not keep it.
func borrow(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// rankFrequency raises the reply to OBJECT FREQ, which begins at mark, for one of the busiest keys.
func (d *Dispatcher) rankFrequency(r *request, mark int) {
	reply := r.w.Buf[mark:]
	if len(reply) < 4 || reply[0] != ':' {
		return
	}
	stored, _ := resp.ParseInt(reply[1 : len(reply)-2])
	r.w.Buf = r.w.Buf[:mark]
	r.w.Int(max(stored, d.observers.HotKeys.Frequency(borrow(dbkey.Name(r.db, r.args[2])))))
}

// errNoCopy is the error for a HOTKEYS COPY that cannot be answered at once.
const errNoCopy = replycode.NoCopy + " this node has no fresh copy of the key; read it at its owner"

// hotCopy answers HOTKEYS COPY without waiting. A peer asks for keys of any database, by their names.
func (d *Dispatcher) hotCopy(from Session, _ *command.Command, args [][]byte, w *resp.Writer, mayWait bool) (done bool) {
	name := args[2]
	if IsClient(from) {
		name = dbkey.Name(from.DB(), name)
	}
	db, key := dbkey.Split(name)
	slot := d.eng.Sharding.Slot(key)
	var c hotkey.Copy
	var ok bool
	switch {
	case !d.eng.Serving(slot):
		c, ok = d.observers.HotKeys.Copy(name)
	case !mayWait && d.long.Load() > 0:
		return false
	case d.observers.HotKeys.Copied(borrow(name)) && d.guards.Gate.Passed(): // the server holds no peer at the gate
		value, deadline, err := d.read(db, slot, key, nil, math.MaxInt)
		c = hotkey.Copy{Value: value, Found: err == nil}
		ok = err == nil || errors.Is(err, errs.ErrNotFound)
		if deadline > 0 {
			c.TTL = time.Duration(min(max(deadline-d.eng.Now(), 1), math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
		}
	}
	if ok {
		c.Write(w)
	} else {
		w.Error(errNoCopy)
	}
	return true
}

// sampleReads tells the links to other clusters of some of the keys whose values a command is about to read. tx may be nil.
func (d *Dispatcher) sampleReads(r *request, tx *engine.Txn) {
	if r.cmd.ID.Is(command.ReadsValue | command.Script) {
		var room [32]int
		for _, k := range r.cmd.AppendKeys(room[:0], r.args) {
			if tx != nil && d.observers.Links.Picks() {
				tx.Select(r.db)
				d.observers.Links.Read(dbkey.Name(r.db, r.args[k]), tx.Has(r.args[k]))
			}
		}
	}
}
