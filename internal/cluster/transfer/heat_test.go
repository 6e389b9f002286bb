package transfer

import (
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

func heatOf(e *engine.Engine, slot uint16, key string) engine.Heat {
	tx := e.LockAny(slot)
	defer tx.Unlock()
	return tx.Heat([]byte(key))
}

func TestEntriesMovedWithoutTheirHeat(t *testing.T) {
	within(t, func(t *testing.T, p *pair) {
		keys := []string{"pulled", "fetched", "copied"}
		for _, key := range keys {
			p.set(key, "v", 0)
			p.set(key, "v", 0) // counts as an access
		}
		want := heatOf(p.giver.eng, p.slot, "pulled")
		if want == 0 {
			t.Fatal("the keys are not hot")
		}
		p.taker.SetServing(p.slot, true)
		err := p.taker.eng.Set(p.slot, []byte("copied"), []byte("v"), 0)
		if err != nil {
			t.Fatal(err)
		}
		p.beginOnto()
		p.taker.Pull(p.taker.Window(p.slot), [][]byte{[]byte("pulled")}, time.Second)
		p.taker.SetPaused(false)
		pass(100 * time.Millisecond)
		for _, key := range keys {
			if got := heatOf(p.taker.eng, p.slot, key); got != want {
				t.Errorf("%s has the heat %#x, want %#x", key, got, want)
			}
			p.want(key, "v")
		}
		if f := p.taker.Figures(); f.Windows != 0 || f.Pulled != 1 {
			t.Errorf("%+v", f)
		}
	})
}
