package transfer

import (
	"maps"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

func name(db dbkey.DB, key string) string { return string(dbkey.Name(db, []byte(key))) }

// mixed is one key in three databases, a hash, and a key of database 0 that looks like a name.
var mixed = map[string]engine.Type{
	"k": engine.TypeString, name(1, "k"): engine.TypeString, name(15, "k"): engine.TypeSet, "hash": engine.TypeHash,
	name(0, name(2, "k")): engine.TypeString,
}

func (p *pair) fillMixed() {
	tx := p.giver.eng.LockAny(p.slot)
	defer tx.Unlock()
	for name, typ := range mixed {
		if err := tx.Put(tx.SelectName([]byte(name)), typ, []byte(name), 0); err != nil {
			p.tb.Fatal(err)
		}
	}
}

func (p *pair) wantTaken(want map[string]engine.Type) {
	p.tb.Helper()
	got := map[string]engine.Type{}
	p.taker.eng.HottestFirst(p.slot, func(name []byte, it engine.Item) bool {
		got[string(name)] = it.Type
		if string(it.Value) != string(name) {
			p.tb.Errorf("%q has the value of %q", name, it.Value)
		}
		return true
	})
	if !maps.Equal(got, want) || p.taker.Open() {
		p.tb.Errorf("taken %#v, want %#v; still importing: %v", got, want, p.taker.Open())
	}
}

func TestEntriesKeepTypeAndDatabase(t *testing.T) {
	within(t, func(t *testing.T, p *pair) {
		p.fillMixed()
		p.begin()
		p.taker.Pull(p.taker.Window(p.slot), [][]byte{[]byte(name(15, "k"))}, time.Second)
		if f := p.taker.Figures(); f.Pulled != 1 {
			t.Errorf("%+v", f)
		}
		p.taker.SetPaused(false)
		pass(time.Second)
		p.wantTaken(mixed)
	})
}

func TestFlushedDatabaseComesBackByAnImport(t *testing.T) {
	within(t, func(t *testing.T, p *pair) {
		p.fillMixed()
		p.begin()
		p.taker.eng.Keyspace(nil).FlushDB()
		p.taker.SetPaused(false)
		pass(time.Second)
		p.wantTaken(map[string]engine.Type{name(1, "k"): engine.TypeString, name(15, "k"): engine.TypeSet})
	})
}
