package engine

import (
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// refusing returns an engine under noeviction that has a dictionary and n plain rows.
func refusing(t *testing.T, o Options, typ Type) (e *Engine, advance func(ms int64), n int) {
	o.Policy = "noeviction"
	e, c := newTest(t, o)
	for ; e.DictionaryBytes() == 0; n++ {
		if putRow(e, n, typ, row(n)) != nil || e.NearlyFull() {
			t.Fatal("no dictionary was trained ahead")
		}
		compressAll(e)
	}

	c.add(2 * payWithin)
	compressAll(e)
	if compressedEntries(e) > 0 || e.DictionaryBytes() == 0 {
		t.Fatal("the dictionary does not wait until it is needed")
	}
	return e, func(ms int64) { c.add(ms) }, n
}

// putUntilRefused writes rows from n on without the compressor, and returns the next number.
func putUntilRefused(e *Engine, typ Type, n int) int {
	for putRow(e, n, typ, row(n)) == nil {
		n++
	}
	return n
}

func TestSlidingTTLsMadeWritesWalkTheShard(t *testing.T) {
	slowUnderRace(t)
	e, c := newTest(t, Options{MaxBytes: 2 << 20, Shards: 1, Policy: "noeviction"})
	n := 0
	for ; e.Set(slotFor(n), keyFor(n), nil, c.in(1000)) == nil; n++ {
		mustSet(t, e, slotFor(n), keyFor(n), nil, c.in(5000))
	}

	c.add(2000)
	s := &e.shards[0]
	large := make([]byte, 100<<10)
	for range 50 {
		passed := s.cur.passed
		if err := putRow(e, n, TypeString, large); err == nil || s.cur.passed-passed > tidyLooks+holdLooks {
			t.Fatalf("a write has passed %d records: %v", s.cur.passed-passed, err)
		}
	}
	if s.cur.passed != n {
		t.Errorf("%d records were passed, of %d", s.cur.passed, n)
	}

	c.add(5000)
	if err := putRow(e, n, TypeString, large); err != nil || s.keys < int64(n/2) {
		t.Errorf("a write has left %d of %d expired keys: %v", s.keys, n, err)
	}
	verifyAll(t, e)
}

func TestLaggingCompressorMeantRefusals(t *testing.T) {
	slowUnderRace(t)
	prompt, _, _ := refusing(t, compressing(2<<20), TypeString)
	want := fillRows(prompt, TypeString, row)

	e, _, n := refusing(t, compressing(2<<20), TypeString)
	n = putUntilRefused(e, TypeString, n)
	if n < want*95/100 || countRows(t, e, n, row) != n {
		t.Errorf("%d rows fit, and %d with a prompt compressor", n, want)
	}
	if e.overdraft() != prompt.overdraft() || e.lacks(0) > 0 {
		t.Errorf("the overdraft is %d, and lacks %d", e.overdraft(), e.lacks(0))
	}
	verifyAll(t, e)
}

func TestUpdatedHashesStayedPlainAndFilledTheNode(t *testing.T) {
	slowUnderRace(t)
	const sessions = 6000

	for _, waits := range []bool{false, true} {
		e, advance, _ := refusing(t, compressing(2<<20), TypeHash)
		for i := range 6 * sessions {
			if err := putRow(e, i%sessions, TypeHash, row(i%sessions)); err != nil {
				t.Fatal(err)
			}
			compressAll(e)
		}
		if !e.NearlyFull() {
			t.Fatal("the updates have left nothing plain")
		}

		if waits {
			advance((partUseMinutes + 1) * 60_000)
			compressAll(e)
			if e.NearlyFull() {
				t.Error("they stay plain after their time")
			}
		} else if n := putUntilRefused(e, TypeHash, sessions); n < 2*sessions {
			t.Errorf("only %d sessions fit", n)
		}
		verifyAll(t, e)
	}
}

func TestOverdraftOutlivedTheSaving(t *testing.T) {
	e, advance, _ := refusing(t, compressing(1<<20), TypeString)
	for i := range fillRows(e, TypeString, row) {
		if i%50 != 0 {
			e.Delete(slotFor(i), keyFor(i))
		}
	}

	advance(tendEvery)
	compressAll(e)
	if saved := e.savedBytes(); saved == 0 || e.overdraft() != saved/overdraftOfSaving {
		t.Errorf("the overdraft is %d for a saving of %d", e.overdraft(), saved)
	}
}

func TestOneAppendCostAQuarterOfTheEntries(t *testing.T) {
	e, _ := newTest(t, Options{MaxBytes: 16 << 20})
	putRow(e, 0, TypeString, make([]byte, 9000))

	for appends := 1; appends <= 2; appends++ {
		var x String
		tx := e.LockAny(slotFor(0))
		tx.FindString(&x, keyFor(0), false)
		x.Edit(x.Size + 4)
		err := x.Commit()
		tx.Unlock()

		if chain := e.Stats().ChainBytes; err != nil || (chain > 0) != (appends == 2) {
			t.Errorf("a chain of %d bytes after %d appends: %v", chain, appends, err)
		}
	}
}

func TestLaggingCompressorUsedOneCore(t *testing.T) {
	done := func(compressors int) int64 {
		o := compressing(4 << 20)
		o.Shards = 4
		o.Compressors = compressors
		e, _, n := refusing(t, o, TypeString)
		for ; !e.Full(); n++ {
			putRow(e, n, TypeString, row(n))
		}

		e.Compress()
		before := compressedEntries(e)
		e.Compress()
		return compressedEntries(e) - before
	}

	if one, three := done(1), done(3); three <= 2*one {
		t.Errorf("a call does %d rows with one compressor, and %d with three", one, three)
	}
}

func TestWritersCompressBesideCompressors(t *testing.T) {
	const rows, writers = 8000, 2
	o := compressing(2 << 20)
	o.Shards = 4
	o.Compressors = 3
	e, _, _ := refusing(t, o, TypeString)

	var running sync.WaitGroup
	for first := range writers {
		running.Go(func() {
			for i := first; i < rows; i += writers {
				if err := putRow(e, i, TypeString, row(i)); err != nil {
					t.Errorf("row %d: %v", i, err)
					return
				}
				if i%301 == 0 {
					running.Go(func() { e.Compress() })
				}
			}
		})
	}

	running.Wait()
	if found := countRows(t, e, rows, row); found != rows {
		t.Errorf("%d rows are there", found)
	}
	verifyAll(t, e)
}

// behindBusyShard returns a row that an engine under noeviction refuses, because all that is left to gain lies in
// the shard that busy holds.
func behindBusyShard(t *testing.T) (e *Engine, advance func(ms int64), busy *Txn, refused int) {
	o := compressing(2 << 20)
	o.Shards = 2
	e, advance, n := refusing(t, o, TypeString)
	rowIn := func(shard int) int {
		n++
		for e.ShardOf(slotFor(n)) != shard {
			n++
		}

		return n
	}

	busy = e.LockAny(slotFor(rowIn(1)))
	refused = rowIn(0)
	for putRow(e, refused, TypeString, row(refused)) == nil {
		refused = rowIn(0)
	}

	advance(tidyRest)
	return e, advance, busy, refused
}

func TestWriteWasRefusedBecauseTheShardToCompressWasBusy(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // the hold below ends only when the writer yields

	e, _, busy, refused := behindBusyShard(t)

	go busy.Unlock()
	if err := putRow(e, refused, TypeString, row(refused)); err != nil {
		t.Error(err)
	}
	verifyAll(t, e)
}

func TestRefusedWritesHeldTheirShardUntilAScriptEnded(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))

	e, advance, busy, refused := behindBusyShard(t)
	defer busy.Unlock()

	// A script computes, so each yield of the writer gives it a whole time slice. It takes only one between two
	// looks at the clock, because the runtime may also park the writer for a while.
	const slice = 10
	var looked, answered atomic.Bool
	now := e.now
	e.now = func() int64 {
		looked.Store(true)
		return now()
	}

	var script sync.WaitGroup
	script.Go(func() {
		for !answered.Load() {
			if looked.Swap(false) {
				advance(slice)
			}
			runtime.Gosched()
		}
	})
	defer script.Wait()
	defer answered.Store(true)

	// Waiting once for each write of this pipeline would take 2 s.
	began := now()
	for i := range 100 {
		err := putRow(e, refused, TypeString, row(refused))
		if waited := now() - began; !errors.Is(err, errs.ErrNoMemory) || waited > 500 {
			t.Fatalf("write %d ended after %d ms: %v", i, waited, err)
		}
	}
}

func TestOneWritersTimeoutEndedTheWaitOfOthers(t *testing.T) {
	e, c := newTest(t, compressing(2<<20))
	first := patience{e: e}
	second := patience{e: e}
	third := patience{e: e}

	first.yield()
	c.add(tidyWait - 1)
	second.yield()
	c.add(1)

	if first.yield() || !second.yield() || third.yield() {
		t.Error("only the wait that has begun and has time left may go on")
	}
}
