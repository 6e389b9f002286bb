package cutover

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/gateway/importer"
	"github.com/ringcache/ringcache/internal/gateway/proxy"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/rdb"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// This file brings keys to the side on which commands are about to change them.

var (
	errNoLatch  = errors.New("that needs RING LATCH: allow ring|latch for the proxy's user")
	errTooMuch  = errors.New("the commands that came with it have moved too much at once; repeat it")
	errNoLimits = errors.New("the cluster has not told its limits; allow ring|window for the proxy's user")
)

// bringOver gives the first side the keys that are needed and only on the other. Their states tell
// about those for which it cannot.
func (r *round) bringOver() {
	strays := r.findStrays()
	if r.fallBack {
		strays = r.latchAlone(strays)
	}
	for some := range slices.Chunk(strays, readKeys) {
		if r.first == proxy.Old {
			r.carryBack(some)
		} else {
			r.carryForward(some)
		}
	}
}

// findStrays returns the keys that are needed, and that only the other side has.
func (r *round) findStrays() (strays []*keyState) {
	var doubtful []*keyState
	for _, k := range r.keys {
		switch {
		case k.busy || k.latchErr != nil:
		case r.first == proxy.Old && k.inNew:
			k.elsewhere = true
			if k.needed && r.fallBack { // at step 1 the cluster may be outdated, by a proxy at step 0
				doubtful = append(doubtful, k)
			}
		case r.first == proxy.New && !k.inNew && k.needed:
			doubtful = append(doubtful, k)
		}
	}
	for i, v := range forEach(r.do, proxy.Old, "TYPE", namesOf(doubtful)) {
		k := doubtful[i]
		switch {
		case v.Kind == resp.Error:
			k.carryErr = v.Err()
		case r.first == proxy.Old && v.Text() == "none", r.first == proxy.New && r.takes(rdb.Type(v.Text())):
			strays = append(strays, k)
		case r.first == proxy.New && v.Text() != "none":
			k.elsewhere, k.unfit = true, importer.NotString
		}
	}
	return strays
}

// takes reports whether the cluster stores a type.
func (r *round) takes(typ rdb.Type) bool {
	return typ == rdb.String || typ.Stored() && r.limits(r.do).MaxCollection > 0
}

// latchAlone returns those of the keys that nobody else touches now.
func (r *round) latchAlone(keys []*keyState) (own []*keyState) {
	if len(keys) == 0 {
		return nil
	}
	gate := r.key([]byte(flushGate), latchRead)
	wanted := []*keyState{gate}
	for _, k := range keys {
		if k.mode != latchMove {
			k.mode = latchMove
			wanted = append(wanted, k)
		}
	}
	r.latch(wanted)
	for _, k := range keys {
		k.busy = k.busy || gate.busy // if the gate's node is down, so is every flush
		if !k.busy && k.latchErr == nil {
			own = append(own, k)
		}
	}
	return own
}

// carryForward offers keys to the cluster. At step 3 the latch stands in for a window. At step 4 the
// old cache may be outdated by a proxy at step 5, which only a window from before then can tell.
func (r *round) carryForward(keys []*keyState) {
	w := *r.limits(r.do)
	switch {
	case !r.fallBack && w.ID != r.earlyWindow.Load():
		w.ID = 0
	case !r.fallBack:
	case slices.ContainsFunc(keys, func(k *keyState) bool { return k.unlatched }):
		w = *r.askWindow(r.do, true)
	default:
		w.ID = r.ticket
	}
	found := r.readOnce(namesOf(keys), readWhole)
	offer(r.do, &w, found)
	var refused []*keyState
	for i, k := range keys {
		switch l, unfit := &found[i], w.Unfit(&found[i].Entry); {
		case l.err != nil:
			k.carryErr = l.err
		case !l.stays || unfit == importer.Gone:
			k.carried = l.Skip == ""
		case w.MaxValue == 0:
			k.carryErr = errNoLimits
		case unfit != "":
			k.elsewhere, k.unfit = true, unfit
		case r.fallBack:
			refused = append(refused, k)
		default:
			k.elsewhere = true
		}
	}
	r.countReads(found)
	r.latch(refused) // a copy may have been quicker
	for _, k := range refused {
		if k.unlatched && !k.inNew {
			k.carryErr = fmt.Errorf("the window is not open for it, and otherwise %w", errNoLatch)
		} else if !k.inNew {
			k.busy = true // the latch was lost, as when the slot has a new owner, so the round starts again
		}
	}
}

// carryBack stores keys in the old cache. That has no fence, so everything rests on the latch.
func (r *round) carryBack(keys []*keyState) {
	var sets []placing
	var carried []*keyState
	found := r.readOnce(namesOf(keys), readWhole)
	for i, l := range found {
		k, left := keys[i], l.Deadline-time.Now().UnixMilli()
		switch {
		case k.unlatched || l.err != nil:
			k.carryErr = cmp.Or(l.err, errNoLatch)
		case time.Since(r.began) > controlapi.Settle/2:
			k.carryErr = fmt.Errorf("reading it took more than %v", controlapi.Settle/2)
		case l.Skip == "" && l.Deadline == 0:
			sets, carried = append(sets, placing{Entry: &l.Entry}), append(carried, k)
		case l.Skip == "" && left > 0:
			sets, carried = append(sets, placing{&l.Entry, left}), append(carried, k)
		case l.Skip != "" && l.Skip != importer.Gone:
			k.unfit = l.Skip
		}
	}
	r.countReads(found)
	if len(sets) == 0 {
		return
	}
	for i, v := range place(r.do, sets) {
		k := carried[i]
		if isTooNew(v) {
			k.unfit = tooNew
			continue
		}
		k.carried, k.carryErr = v.Kind == resp.SimpleString, v.Err()
		if v.Kind == resp.Error {
			k.asked = false // the SET may still arrive, so the latch stays until it expires
		}
	}
}

// refusal returns the error for a command that must not run, because it would take a key for absent
// that may exist, and the delete that follows would destroy that key.
func (r *round) refusal(o *op) (reply resp.Value, refused bool) {
	if o.swaps {
		return refuseSwap(), true
	}
	for i := 0; o.depends() && i < len(o.latches); i++ {
		switch k := o.latches[i]; {
		case k.latchErr != nil:
			return unavailable("nothing was executed, because the key could not be latched in the new cluster: %v", k.latchErr), true
		case k.carryErr != nil:
			return unavailable("nothing was executed, because the key could not be brought over from %s: %v", sideNames[r.other], k.carryErr), true
		case o.kind == expires: // it follows the key
		case k.unfit == "":
		case r.first == proxy.Old:
			return errorReply("ERR the key cannot move back to the old cache (%s); replace or delete it, or change it at step 3", k.unfit), true
		case k.unfit == importer.NotString:
			return errorReply("WRONGTYPE the key is not a string, nor of another type that the cluster has, so it cannot move from the old cache; " +
				"it can be changed up to step 2"), true
		case k.unfit == importer.TooLarge:
			w := r.window.Load()
			return errorReply(replycode.TooLarge+" the key or its value is too large to move from the old cache, max-value is %d bytes and max-collection %d; "+
				"raise that, replace or delete the key, or change it at step 2", w.MaxValue, w.MaxCollection), true
		default:
			return errorReply("ERR the key cannot move from the old cache (%s); replace or delete it, or change it at step 2", k.unfit), true
		}
	}
	return resp.Value{}, false
}
