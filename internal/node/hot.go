package node

import (
	"errors"
	"math"
	"time"
	"unsafe"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/node/hotspot"
	"github.com/ringcache/ringcache/internal/node/introspect"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// This file feeds the detector of hot keys, and connects the node with package hotspot.

func (n wiring) openHotspots() service.Service {
	n.hotspots = hotspot.New(n.ctx, hotspot.Options{ID: n.id, Addr: n.self.m.Addr(), Rules: n.rules.hotKeys, Node: n.Node, Engine: n.eng, Control: n.control,
		Members: n.asker, Shared: n.shared, Detector: n.detector, CPUTime: introspect.CPUTime, Now: n.clock.Now,
		Connections: func() int { return int(n.introspect.Sessions().Connected) }})

	return n.hotspots
}

// sample is a command that the detector has picked.
type sample struct {
	weight uint32        // 0: it was not picked
	began  time.Duration // only while HOTKEYS START records
}

// startSample takes the result of Detector.Pick, before the command runs.
func (n *Node) startSample(picked bool, slot uint16) (s sample) {
	if picked {
		s = n.picked(slot)
	}
	return s
}

func (n *Node) picked(slot uint16) sample {
	weight := n.detector.Weight(slot)
	if n.detector.Forced() {
		return sample{weight, max(n.clock.Elapsed(), 1)}
	}
	return sample{weight: weight}
}

// count adds a picked command that has run. keys is how many share its time.
func (n *Node) count(s sample, db dbkey.DB, slot uint16, key string, write bool, size, keys int) {
	key = dbkey.NameString(db, key)
	n.detector.Add(slot, key, s.weight, write, size)
	if s.began > 0 {
		n.hotspots.Record(key, s.weight, size, (n.clock.Elapsed()-s.began)/time.Duration(keys))
	}
}

// countCommand counts the keys of a picked command whose slot is locked.
func (n *Node) countCommand(s sample, r *request, tx *engine.Txn, replySize int) {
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
		n.count(s, r.db, ring.Slot(r.args[k]), borrow(r.args[k]), !r.cmd.Flags.Has(command.ReadOnly), own, len(keys))
	}
}

// borrow returns bytes as a string, for a callee that does not keep it.
func borrow(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// rankFrequency raises the reply to OBJECT FREQ, which begins at mark, for one of the busiest keys.
func (n *Node) rankFrequency(r *request, mark int) {
	reply := r.w.Buf[mark:]
	if len(reply) < 4 || reply[0] != ':' {
		return
	}
	stored, _ := resp.ParseInt(reply[1 : len(reply)-2])
	r.w.Buf = r.w.Buf[:mark]
	r.w.Int(max(stored, n.hotspots.Frequency(borrow(dbkey.Name(r.db, r.args[2])))))
}

// hotCopy answers HOTKEYS COPY without waiting. A peer asks for keys of any database, by their names.
func (n *Node) hotCopy(from Session, _ *command.Command, args [][]byte, w *resp.Writer, mayWait bool) (done bool) {
	name := args[2]
	if _, isPeer := from.Attachment().(*peerSession); !isPeer {
		name = dbkey.Name(from.DB(), name)
	}
	db, key := dbkey.Split(name)
	slot := ring.Slot(key)
	var c hotkey.Copy
	var ok bool
	switch {
	case !n.eng.Serving(slot):
		c, ok = n.hotspots.Copy(name)
	case !mayWait && n.long.Load() > 0:
		return false
	case n.mayRefuseMiss(db, key): // a copy could say that the key is absent
	case n.hotspots.Copied(borrow(name)) && n.gate.Passed() && !n.importing(slot): // the server holds no peer at the gate
		s := n.startSample(n.detector.Pick(slot), slot)
		value, deadline, err := n.eng.GetIn(db, slot, key, nil)
		c, ok = hotkey.Copy{Value: value, Found: err == nil}, err == nil || errors.Is(err, errs.ErrNotFound) && !n.importing(slot)
		if deadline > 0 {
			c.TTL = time.Duration(min(max(deadline-n.eng.Now(), 1), math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
		}
		if s.weight > 0 {
			n.count(s, db, slot, borrow(key), false, len(key)+len(value), 1)
		}
	}
	if ok {
		c.Write(w)
	} else {
		w.Error(hotspot.NoCopy)
	}
	return true
}
