package transfer

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestScriptsStopWaitingForKeysThatExistNowhere(t *testing.T) {
	const jobs = 3 * pageKeys

	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		defer p.close()
		for i := range jobs {
			p.set(fmt.Sprint("job:", i), "v", 0)
		}
		p.begin()

		awaited := func(from, to int) (n int) {
			tx := p.taker.eng.LockAny(p.slot)
			defer tx.Unlock()

			for i := from; i < to; i++ {
				if tx.Untouched(fmt.Append(nil, "job:", i)) {
					n++
				}
			}
			return n
		}

		for range waitsBeforeListing {
			if n := awaited(jobs, jobs+100); n != 100 {
				t.Fatalf("%d of 100 new keys are waited for before the names have come, want all", n)
			}
			p.taker.Window(p.slot).NoteScriptWait()
			p.taker.Request(p.taker.Window(p.slot), nil)
		}
		time.Sleep(10 * time.Millisecond)

		if old, fresh := awaited(0, jobs), awaited(jobs, jobs+100); (old != jobs) || (fresh != 0) {
			t.Errorf("%d keys of the source and %d new ones are waited for, want %d and 0", old, fresh, jobs)
		}

		second := p.source()
		second.From = exportTo(peer(2, 1), 6)
		p.taker.Import(p.slot, append(p.taker.EndImports(p.slot), second))
		for range waitsBeforeListing {
			p.taker.Window(p.slot).NoteScriptWait()
			p.taker.Request(p.taker.Window(p.slot), nil)
		}
		time.Sleep(10 * time.Millisecond)

		if n := awaited(jobs, jobs+100); n != 100 {
			t.Errorf("%d of 100 new keys are waited for beside a second source, want all", n)
		}
	})
}
