package simulator

import (
	"fmt"
	"time"

	"github.com/ringcache/ringcache/internal/storage/engine"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// whereabouts says which processes had a key from some time on. Only a run with a trace keeps them.
type whereabouts struct {
	at    time.Time
	where string
}

// followKeys notes where each key is, if that has changed. w.mu is held.
func (w *world) followKeys() {
	if w.trace == nil {
		return
	}
	for _, k := range w.keys {
		where := ""
		for _, p := range w.all() {
			if p.closing {
				continue
			}
			value, serves := peek(p, k), p.node.Serving(k.slot)
			if serves {
				where += fmt.Sprintf(" %s serves %q;", p, value)
			} else if value != "" {
				where += fmt.Sprintf(" %s has %q;", p, value)
			}
		}
		if len(k.trail) == 0 || k.trail[len(k.trail)-1].where != where {
			k.trail = append(k.trail, whereabouts{time.Now(), where})
		}
	}
}

// reportKey is report for a finding about one key. A trace also gets that key's story.
func (w *world) reportKey(k *key, kind, format string, args ...any) {
	if len(w.result.Findings) == 0 {
		for _, c := range k.changes {
			w.note("KEY %s: at %s %s %q on %s, acknowledged: %v", k, w.stamp(c.from), c.what, c.value, c.by, c.sure)
		}
		for _, t := range k.trail {
			w.note("KEY %s: from %s%s", k, w.stamp(t.at), t.where)
		}
	}
	w.report(kind, format, args...)
}

// peek returns the value of a key in the memory of a process, in whatever role; "" if there is none.
func peek(p *process, k *key) string {
	eng := p.node.Engine()
	tx := eng.LockAny(eng.Sharding.SlotString(k.name))
	defer tx.Unlock()
	tx.Select(dbkey.DB(k.db))
	if k.isBitmap() {
		return versionOfBitmap(tx, k.name)
	}
	item, pages, _ := tx.OpenToWrite([]byte(k.name))
	if item.Type != engine.TypeString {
		return versionOf(item, pages)
	}
	return string(item.Value)
}

func holds(p *process, k *key, v *change) bool { return peek(p, k) == v.value }
