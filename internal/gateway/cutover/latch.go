package cutover

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/gateway/proxy"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// A round latches the keys that it writes at their owners in the cluster (engine/latch.go), until it
// has deleted them on the other side. Rounds that write to the same side never wait for each other.

// The words of RING LATCH.
const (
	latchRead = "READ"
	latchMove = "MOVE"
	yield     = "YIELD"
	release   = "RELEASE"
)

var writeModes = [...]string{proxy.New: "NEW", proxy.Old: "OLD"}

const (
	// flushGate names a latch that a flush takes alone, and that those share who carry keys across.
	flushGate = "ringcache:move:flush"
	// latchPause is the mean time between two requests for a latch that is taken.
	latchPause = time.Millisecond
	// ticketBits are those of a ticket below its time in ms. Tickets are above all IDs of windows.
	ticketBits = 21
)

var errLatched = errors.New("another request has been holding the key for longer than the timeout")

// keyState is what a round knows about a key that it latches.
type keyState struct {
	name   []byte
	mode   string
	needed bool // a command depends on its present value
	asked  bool // the cluster may have a latch, or a place in the queue, to release
	findings
}

// findings hold for one attempt to get a round's latches.
type findings struct {
	busy      bool  // somebody else has the latch
	unlatched bool  // its node has no RING LATCH, or does not allow it
	latchErr  error // why it is not known whether the latch is held
	inNew     bool

	carried   bool   // it has just been brought to the first side
	elsewhere bool   // the other side has it, and a change of its TTL is repeated there
	unfit     string // it is only on the other side, and this is why the first cannot take it
	carryErr  error  // why it is not known to be on the first side, if it exists at all
}

func (p *Plan) newTicket() int64 {
	return time.Now().UnixMilli()<<ticketBits | p.tickets.Add(1)&(1<<ticketBits-1)
}

// key returns the state of a key, which begins with a mode.
func (r *round) key(name []byte, mode string) *keyState {
	k := r.byName[string(name)]
	if k == nil {
		k = &keyState{name: name, mode: mode}
		r.byName[string(name)] = k
		r.keys = append(r.keys, k)
	}
	return k
}

// listKeys notes the keys that the commands have to latch.
func (r *round) listKeys() {
	r.keys, r.byName = nil, map[string]*keyState{}
	for i := range r.ops {
		o := &r.ops[i]
		o.latches = nil
		if o.flushes {
			o.latches = append(o.latches, r.key([]byte(flushGate), latchMove))
		}
		mode := writeModes[r.first]
		if o.second {
			mode = latchRead
		} else if o.reads() {
			continue
		}
		for _, name := range o.keys {
			k := r.key(name, mode)
			k.needed = k.needed || o.depends()
			o.latches = append(o.latches, k)
		}
	}
	// A read may come before a write of its key. If that is brought over now, the read is exact.
	for i := range r.ops {
		for j, o := 0, &r.ops[i]; r.fallBack && o.reads() && !o.second && j < len(o.keys); j++ {
			if k := r.byName[string(o.keys[j])]; k != nil {
				k.needed = true
				o.latches = append(o.latches, k)
			}
		}
	}
}

// admit latches the keys of the round, and brings those to the first side that are needed there.
// It ends the round before the first command that would have to wait, or waits if that is the first.
func (r *round) admit() {
	r.ticket = r.newTicket()
	r.listKeys()
	for deadline := time.Now().Add(r.timeout); len(r.keys) > 0; {
		r.began = time.Now()
		for _, k := range r.keys {
			k.findings = findings{}
		}
		r.latch(r.keys)
		r.bringOver()
		switch waiting := slices.IndexFunc(r.ops, op.waits); {
		case waiting < 0:
			return
		case waiting > 0:
			r.ops = r.ops[:waiting]
			return
		case len(r.ops) > 1:
			r.unlatch(release)
			r.ops = r.ops[:1]
			r.listKeys()
		case time.Now().After(deadline):
			for _, k := range r.keys {
				if k.busy {
					k.latchErr = errLatched
				}
			}
			return
		default:
			r.unlatch(yield) // two that held on to some of their keys could wait for each other
			<-time.After(latchPause/2 + rand.N(latchPause))
		}
	}
}

func (o op) waits() bool {
	return slices.ContainsFunc(o.latches, func(k *keyState) bool { return k.busy })
}

func (r *round) latchCommand(k *keyState, word string) proxy.Command {
	return newCommand([]byte("RING"), []byte("LATCH"), k.name, strconv.AppendInt(nil, r.ticket, 10), []byte(word))
}

// latch asks for keys in their modes, and learns whether the cluster has them.
func (r *round) latch(keys []*keyState) {
	if len(keys) == 0 {
		return
	}
	cmds := make([]proxy.Command, len(keys))
	for i, k := range keys {
		cmds[i] = r.latchCommand(k, k.mode)
	}
	var unlatched []*keyState
	for i, v := range r.do(proxy.New, cmds) {
		k := keys[i]
		k.unlatched = lacksLatches(v)
		if k.unlatched {
			unlatched = append(unlatched, k)
			r.forecast.note(finding{kind: noLatch}, v.Str)
			continue
		}
		k.asked = true
		k.latchErr, k.busy, k.inNew = v.Err(), v.Kind == resp.Integer && v.Int == 0, v.Int == 2
	}
	for i, v := range forEach(r.do, proxy.New, "EXISTS", namesOf(unlatched)) {
		unlatched[i].latchErr, unlatched[i].inNew = v.Err(), v.Int == 1
	}
}

// lacksLatches recognises a server without RING LATCH, and a user who may not send it.
func lacksLatches(reply resp.Value) bool {
	return reply.Kind == resp.Error && (replycode.Unknown(reply.Text()) || strings.HasPrefix(reply.Text(), "NOPERM"))
}

func namesOf(keys []*keyState) [][]byte {
	names := make([][]byte, len(keys))
	for i, k := range keys {
		names[i] = k.name
	}
	return names
}

// unlatching returns the commands that yield or release all latches. The caller sends them.
func (r *round) unlatching(word string) (cmds []proxy.Command) {
	for _, k := range r.keys {
		if k.asked && k.latchErr == nil || k.busy { // a node that did not answer is not waited for again
			cmds = append(cmds, r.latchCommand(k, word))
		}
		if word == release {
			k.asked, k.busy = false, false
		}
	}
	return cmds
}

// unlatch ignores failures: a latch that stays ends by itself.
func (r *round) unlatch(word string) {
	if cmds := r.unlatching(word); len(cmds) > 0 {
		r.do(proxy.New, cmds)
	}
}
