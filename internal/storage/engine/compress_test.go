package engine

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/lib/invariant"
)

// rowCodec stands in for zstd at a small part of its cost. Its dictionary is one sample, and it
// stores what is left of a value after the bytes with which both begin.
type rowCodec struct{ refuses bool }

type rowDictionary []byte

const rowMemory = 16 << 10

func (rowCodec) Train(samples [][]byte) (Dictionary, error) { return rowDictionary(samples[0]), nil }

func (c rowCodec) Load(stored []byte) (Dictionary, error) {
	if c.refuses {
		return nil, errors.New("it fails its checksum")
	}
	return rowDictionary(stored), nil
}

func (d rowDictionary) Bytes() []byte { return d }
func (rowDictionary) Memory() int     { return rowMemory }
func (rowDictionary) ReleaseEncoder() {}

func (d rowDictionary) Encode(dst, value []byte) []byte {
	n := 0
	for n < min(len(d), len(value)) && d[n] == value[n] {
		n++
	}
	return append(append(dst, byte(n)), value[n:]...)
}

func (d rowDictionary) Decode(dst, packed []byte, size int) ([]byte, error) {
	n := size - len(packed) + 1
	if n < 0 || n > len(d) || packed[0] != byte(n) {
		return nil, errors.New("damaged")
	}
	return append(append(dst, d[:n]...), packed[1:]...), nil
}

// rowOf returns a value of which rowCodec leaves a fifth, with a dictionary of the same form.
func rowOf(form byte, i, size int) []byte {
	row := bytes.Repeat([]byte{form}, size)
	copy(row[size-size/5:], fmt.Sprint(i%10, i))
	return row
}

func row(i int) []byte { return rowOf('r', i, 500) }

var allKeys = &CompressRules{Names: []string{"*"}, Match: func(DB, []byte) int { return 0 }}

func compressing(limit int64) Options {
	return Options{MaxBytes: limit, Shards: 2, Seed: 1, Codec: rowCodec{}, CompressRules: allKeys}
}

func compressAll(e *Engine) {
	for e.Compress() {
	}
}

func compressedEntries(e *Engine) (n int64) {
	for _, rule := range e.CompressStats().Rules {
		n += rule.Entries
	}
	return n
}

func isCompressed(e *Engine, i int) bool {
	tx := e.LockAny(slotFor(i))
	defer tx.Unlock()

	l, r := tx.live(keyFor(i))
	return l != 0 && r.compressed()
}

func putRow(e *Engine, i int, typ Type, value []byte) error {
	tx := e.LockAny(slotFor(i))
	defer tx.Unlock()

	return tx.Put(keyFor(i), typ, value, 0)
}

// fillRows writes, with a compressor that keeps up, until the first eviction or refusal. It returns the
// number of writes.
func fillRows(e *Engine, typ Type, value func(i int) []byte) (n int) {
	for e.shards[0].removed[EventEvict] == 0 && putRow(e, n, typ, value(n)) == nil {
		compressAll(e)
		n++
	}
	return n
}

// countRows returns how many of the first n keys are there, and checks their values.
func countRows(t *testing.T, e *Engine, n int, value func(i int) []byte) (found int) {
	t.Helper()
	for i := range n {
		tx := e.LockAny(slotFor(i))
		it, ok := tx.Peek(keyFor(i))
		right := bytes.Equal(it.Value, value(i))
		tx.Unlock()

		if ok && !right {
			t.Fatalf("key %d has a wrong value", i)
		}
		if ok {
			found++
		}
	}
	return found
}

func firstCompressed(t *testing.T, e *Engine, from int) int {
	t.Helper()
	for i := from; i < from+20_000; i++ {
		if isCompressed(e, i) {
			return i
		}
	}
	t.Fatal("nothing is compressed")
	return 0
}

func TestFullEngineCompressesBeforeItEvicts(t *testing.T) {
	slowUnderRace(t)
	for _, tc := range []struct {
		name string
		typ  Type
		size int
		gain float64
	}{{"rows", TypeString, 500, 3.3}, {"hashes", TypeHash, 500, 3.3}, {"pages", TypeString, 9000, 3}, {"chains", TypeString, 70_000, 1.5}} {
		value := func(i int) []byte { return rowOf('r', i, tc.size) }
		plain, _ := newTest(t, Options{MaxBytes: 4 << 20, Shards: 2})
		e, _ := newTest(t, compressing(4<<20))

		want := int(tc.gain * float64(fillRows(plain, tc.typ, value)))
		if got := countRows(t, e, fillRows(e, tc.typ, value), value); got < want {
			t.Errorf("%s: %d entries, want %d", tc.name, got, want)
		}
		if used := e.used.Load(); used+rowMemory > 4<<20 {
			t.Errorf("%s: %d bytes are used beside the dictionary", tc.name, used)
		}
		verifyAll(t, e)
	}
}

func TestLateCompressorNeverCaughtUp(t *testing.T) {
	slowUnderRace(t)

	// One call of Compress does about 120 rows. All rows stay equally long, so two thirds of them can give 1.9 at best.
	for writesPerCall, gain := range map[int]float64{90: 3, 180: 1.6} {
		e, _ := newTest(t, compressing(4<<20))
		n := 0
		for ; e.shards[0].removed[EventEvict] == 0; n++ {
			putRow(e, n, TypeString, row(n))
		}
		plain := e.Stats().Keys

		for end := 10 * n; n < end; n++ {
			putRow(e, n, TypeString, row(n))
			if n%writesPerCall == 0 {
				e.Compress()
			}
		}
		if got := e.Stats().Keys; float64(got) < gain*float64(plain) {
			t.Errorf("%d writes for each call: %d entries, and %d without compression", writesPerCall, got, plain)
		}
		verifyAll(t, e)
	}
}

func TestCompressionKeepsOrderHeatAndDeadlines(t *testing.T) {
	e, c := newTest(t, compressing(1<<20))
	for i := 0; !e.NearlyFull(); i++ {
		if e.Compress() {
			t.Fatal("an engine with room compresses")
		}
		mustSet(t, e, slotFor(i), keyFor(i), row(i), c.in(int64(1e7+i)))
		for range i % 3 {
			e.Get(slotFor(i), keyFor(i), nil)
		}
	}

	queues := func() map[string][]string {
		all := map[string][]string{}
		for i := range e.shards {
			s := &e.shards[i]
			for q := range s.queues {
				for id := s.queues[q].oldest; id != 0; id = s.segs[id].newer {
					g := &s.segs[id]
					lane := fmt.Sprint(i, q, g.lane)
					s.eachRecord(g, 0, func(_ loc, r record) bool {
						all[lane] = append(all[lane], fmt.Sprint(string(s.key(r)), r.heat(g.proven, e.tick()), s.deadline(r)))
						return true
					})
				}
			}
		}
		return all
	}

	before := queues()
	feed := e.shards[0].recordEvents()
	compressAll(e)
	for e.compression.curator.work(1<<30, leisurely) {
	}

	firstCompressed(t, e, 0)
	for lane, after := range queues() {
		if !slices.Equal(after, before[lane]) {
			t.Errorf("lane %s has changed", lane)
		}
	}
	if events := feed.Read(); len(events) > 0 {
		t.Errorf("a feed has heard %v", events)
	}
}

func TestCompressedValuesAreReadWithoutLockOrAllocation(t *testing.T) {
	e, _ := newTest(t, compressing(1<<20))
	fillRows(e, TypeString, row)
	i := firstCompressed(t, e, 1000)
	key := keyFor(i)
	want := row(i)
	s, _ := e.at(slotFor(i))

	allocs := testing.AllocsPerRun(100, func() {
		var room [500]byte
		if got, _, err := e.Get(slotFor(i), key, room[:0]); err != nil || !bytes.Equal(got, want) {
			t.Fatal("a wrong value", err)
		}

		tx := e.LockAny(slotFor(i))
		tx.AppendValue(room[:0], key)
		tx.Unlock()
	})
	if allocs > 0 && !raceEnabled && !invariant.Enabled { // those builds allocate by themselves
		t.Errorf("%v allocations", allocs)
	}

	version := s.mu.readBegin()
	e.Get(slotFor(i), key, nil)
	if optimisticReads && !s.mu.readValid(version) {
		t.Error("GET has taken the lock")
	}
}

func TestHoldBorrowsManyCompressedValues(t *testing.T) {
	e, _ := newTest(t, compressing(1<<20))
	const n = 4000
	for i := range n {
		mustSet(t, e, 7, keyFor(i), row(i), 0)
		compressAll(e)
	}

	tx := e.LockAny(7)
	defer tx.Unlock()

	var items [n]Item
	for i := range items {
		items[i], _ = tx.Get(keyFor(i))
	}
	for i, it := range items {
		if !bytes.Equal(it.Value, row(i)) {
			t.Fatalf("key %d has %q", i, it.Value)
		}
	}
}

func TestValuesUsedInPartsStayPlain(t *testing.T) {
	slowUnderRace(t)
	value := func(i int) []byte { return rowOf('r', i, 5000) }
	for name, use := range map[string]func(x *String){
		"read": func(x *String) { x.ReadAt(make([]byte, 1), 9) },
		"changed": func(x *String) {
			x.Edit(x.Size)
			x.WriteAt([]byte("r"), 9)
			x.Commit()
		},
	} {
		e, c := newTest(t, compressing(4<<20))
		next := 0
		write := func(n int) {
			for end := next + n; next < end; next++ {
				putRow(e, next, TypeString, value(next))
				compressAll(e)
			}
		}
		write(1000)
		i := firstCompressed(t, e, 0)

		for round := range 4 {
			tx := e.LockAny(slotFor(i))
			var x String
			tx.FindString(&x, keyFor(i), false)
			use(&x)
			tx.Unlock()

			c.add(2 * hotWithin)
			write(200)
			for s, _ := e.at(slotFor(i)); !s.allExamined.Load(); {
				e.compression.curator.compressors[0].step(s, allKeys, leisurely)
			}
			if isCompressed(e, i) != (round == 0) {
				t.Errorf("%s %d times: compressed is %v", name, round+1, round != 0)
			}
		}
		if countRows(t, e, next, value) != next {
			t.Errorf("%s: entries are lost", name)
		}
		verifyAll(t, e)
	}
}

func TestLongHotCollectionIsExpanded(t *testing.T) {
	e, _ := newTest(t, compressing(1<<20))
	fillRows(e, TypeHash, func(i int) []byte { return rowOf('r', i, 5000) })
	i := firstCompressed(t, e, 200)

	for reads := 1; reads <= maxFreq+partUseOften; reads++ {
		if !isCompressed(e, i) {
			t.Fatalf("it is plain before read %d", reads)
		}

		tx := e.LockAny(slotFor(i))
		tx.Find(new(Pages), keyFor(i), true)
		tx.Unlock()
		compressAll(e)
	}

	if isCompressed(e, i) || !has(e, slotFor(i), keyFor(i)) {
		t.Error("it was not expanded")
	}
	verifyAll(t, e)
}

func removeFromRow(e *Engine, i int, rest []byte) error {
	tx := e.LockAny(slotFor(i))
	defer tx.Unlock()

	var p Pages
	tx.Find(&p, keyFor(i), false)
	return p.StoreAfterRemoval(TypeHash, rest)
}

func TestShrinkingWritesSucceedWithoutEviction(t *testing.T) {
	slowUnderRace(t)
	o := compressing(2 << 20)
	o.Policy = "noeviction"
	e, _ := newTest(t, o)
	n := fillRows(e, TypeHash, row)

	// Each fifth value is shorter now and yet compresses worse, so it does not fit into its place.
	shorter := func(i int) []byte {
		if i%5 == 0 {
			return append(row(i)[:390], bytes.Repeat([]byte("x"), 108)...)
		}
		return row(i)[:499]
	}
	for i := range n {
		if err := removeFromRow(e, i, shorter(i)); err != nil {
			t.Fatalf("key %d of %d: %v", i, n, err)
		}
		putRow(e, n+i, TypeString, row(i)) // other writers take whatever they can get
		if used := e.used.Load(); used+rowMemory > o.MaxBytes {
			t.Fatalf("%d bytes are used", used)
		}
	}

	if err := putRow(e, firstCompressed(t, e, 0), TypeHash, make([]byte, 60_000)); !errors.Is(err, errs.ErrNoMemory) {
		t.Errorf("a write that grows: %v", err)
	}
	if got := countRows(t, e, n, shorter); got != n {
		t.Errorf("%d of %d entries are left", got, n)
	}
	verifyAll(t, e)
}

func TestRollbackRestoresCompressedValues(t *testing.T) {
	for _, policy := range []string{"s3fifo", "noeviction"} {
		o := compressing(1 << 20)
		o.Policy = policy
		e, _ := newTest(t, o)
		for i := range 4000 {
			mustSet(t, e, 7, keyFor(i), row(i), 0)
			compressAll(e)
		}

		tx := e.LockAny(7)
		undo := e.NewUndo(tx, nil)
		saved := 0
		for ; saved < 150 && undo.SaveForEdit(keyFor(saved)) == nil; saved++ {
			tx.Delete(keyFor(saved))
		}
		if !undo.Rollback() || saved == 0 {
			t.Errorf("%s: the rollback of %d keys is incomplete", policy, saved)
		}
		for i := range saved {
			if it, _ := tx.Peek(keyFor(i)); !bytes.Equal(it.Value, row(i)) {
				t.Errorf("%s: key %d has %q", policy, i, it.Value)
			}
		}
		tx.Unlock()
		verifyAll(t, e)
	}
}

func TestNewShapeGetsANewDictionaryAndTheOldOneGoes(t *testing.T) {
	slowUnderRace(t)
	o := compressing(1 << 20)
	o.Policy = "lru"
	e, c := newTest(t, o)
	n := fillRows(e, TypeString, row)
	stays := firstCompressed(t, e, n/2)

	for i := n; i < 8*n; i++ {
		putRow(e, i, TypeString, rowOf('s', i, 500))
		e.Get(slotFor(stays), keyFor(stays), nil)
		c.add(1)
		compressAll(e)
	}

	stats := e.CompressStats()
	if stats.Trainings < 2 || stats.DictionaryBytes != rowMemory || e.Stats().Keys < int64(n)*9/10 {
		t.Errorf("%d entries, before %d; %+v", e.Stats().Keys, n, stats)
	}
	if got, _, _ := e.Get(slotFor(stays), keyFor(stays), nil); !bytes.Equal(got, row(stays)) {
		t.Errorf("the last entry of the old dictionary has %q", got)
	}
	verifyAll(t, e)
}

func TestIncompressibleValuesCostNoMemoryAndFewTrainings(t *testing.T) {
	slowUnderRace(t)
	e, c := newTest(t, compressing(1<<20))
	random := rand.NewChaCha8([32]byte{})
	value := make([]byte, 500)
	for i := range 12_000 {
		random.Read(value)
		putRow(e, i, TypeString, value)
		c.add(10)
		compressAll(e)
	}

	if stats := e.CompressStats(); e.Ceiling() != 1<<20 || stats.Trainings != 5 || stats.Rejected != 5 {
		t.Errorf("after two minutes, entries have %d bytes; %+v", e.Ceiling(), stats)
	}
}

func TestDictionariesGoWithTheirValues(t *testing.T) {
	slowUnderRace(t)
	for name, remove := range map[string]func(e *Engine, c *clock, n int){
		"FLUSHALL": func(e *Engine, _ *clock, _ int) { e.Flush() },
		"FLUSHDB":  func(e *Engine, _ *clock, _ int) { e.Keyspace(nil).FlushDB() },
		"SWAPDB and FLUSHDB in a script": func(e *Engine, _ *clock, _ int) {
			tx, _ := e.NewSpan(func([]byte) uint16 { return 0 }).LockAll()
			tx.SwapDB(0, 3)
			e.Keyspace(tx).In(3).FlushDB()
			tx.Unlock()
		},
		"DEL": func(e *Engine, c *clock, n int) {
			for i := range n {
				e.Delete(slotFor(i), keyFor(i))
			}
			c.add(firstRecordWithin)
			e.Compress()
		},
	} {
		e, c := newTest(t, compressing(1<<20))
		n := fillRows(e, TypeString, row)
		e.Keyspace(nil).In(1).FlushDB()
		if e.compression.current(group{rule: "*"}) == nil {
			t.Fatal("the flush of another database has taken the dictionary")
		}

		remove(e, c, n)
		if len(e.compression.dictionaries()) > 0 {
			t.Errorf("%s has left a dictionary", name)
		}

		e.SetCompressRules(nil)
		e.Compress()
		if e.Compressing() || e.Ceiling() != 1<<20 {
			t.Errorf("%s: entries have %d bytes", name, e.Ceiling())
		}
	}
}

func TestDictionariesAreBounded(t *testing.T) {
	slowUnderRace(t)
	for limit, want := range map[int64]int{1 << 20: 16, 8 << 20: maxDictionaries} {
		o := compressing(limit)
		o.CompressRules = &CompressRules{Names: allKeys.Names, Match: allKeys.Match, Eager: true}
		e, _ := newTest(t, o)
		for i := range 1400 {
			tx := e.LockAny(0)
			tx.Select(DB(i / 20))
			tx.Set(keyFor(i), row(i), 0)
			tx.Unlock()
		}

		compressAll(e)
		if got := len(e.compression.dictionaries()); got != want || e.Ceiling() != limit-int64(want)*rowMemory {
			t.Errorf("%d dictionaries leave %d of %d bytes, want %d", got, e.Ceiling(), limit, want)
		}
		verifyAll(t, e)
	}
}

func TestSampleEstimatesWhatMatches(t *testing.T) {
	e, _ := newTest(t, compressing(1<<20))
	fillRows(e, TypeString, row)
	want := e.Stats().Keys / 10

	sample := e.SampleValues(func(_ DB, key []byte) bool { return key[len(key)-2] == '3' })
	if sample.Entries < want*8/10 || sample.Entries > want*12/10 || sample.Charged*2 > sample.ValueBytes || len(sample.Values[0]) != 500 {
		t.Errorf("%d entries of %d bytes in %d, want %d", sample.Entries, sample.ValueBytes, sample.Charged, want)
	}
}

// Flushes make dictionaries come and go under the same numbers.
func TestReadersNeverMeetTheWrongDictionary(t *testing.T) {
	o := compressing(256 << 10)
	o.Codec = new(runCodec)
	e, _ := newTest(t, o)
	value := func(i int) []byte { return bytes.Repeat([]byte{byte(i)}, 100+i%700) }
	const keys = 2000

	var done atomic.Bool
	var others sync.WaitGroup
	for range 2 {
		others.Go(func() {
			for i := 0; !done.Load(); i = (i + 7) % keys {
				if got, _, err := e.Get(slotFor(i), keyFor(i), nil); err == nil && !bytes.Equal(got, value(i)) {
					t.Errorf("key %d has %q", i, got)
					return
				}
				if i%16 == 0 {
					e.Compress()
				}
			}
		})
	}

	for i := range scale(sized(60_000, 3_000_000)) {
		putRow(e, i%keys, TypeString, value(i%keys))
		e.CatchUp(100)
		if i%2500 == 0 {
			e.Flush()
		}
	}
	done.Store(true)
	others.Wait()

	if stats := e.CompressStats(); stats.Trainings-stats.Rejected < 2 || stats.Damaged > 0 {
		t.Errorf("%+v", stats)
	}
	verifyAll(t, e)
}
