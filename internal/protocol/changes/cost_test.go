package changes

import (
	"math/rand/v2"
	"runtime"
	"testing"
)

// withLongLog returns an owner that has set so many keys, one after the other.
func withLongLog(records int) (Writer, *History) {
	owner, h := served()
	for i := range Stamp(records) {
		h.Note(owner, 10*second+i, Record{Key: rand.Uint64(), Kind: Set})
	}

	return owner, h
}

func bytesAllocatedBy(do func()) uint64 {
	var before, after runtime.MemStats

	runtime.ReadMemStats(&before)
	do()
	runtime.ReadMemStats(&after)

	return after.TotalAlloc - before.TotalAlloc
}

// While a doubt is open, or a member is absent, nobody trims.
func TestACutCostsWhatItBringsHoweverLongTheLogIs(t *testing.T) {
	owner, h := withLongLog(20_000)
	h.Fade(owner, 0, Everything)
	follower := h.Clone()
	h.Note(owner, 20*second, Record{Key: other, Kind: Set})

	var judge *Judge
	got := bytesAllocatedBy(func() { judge = follower.JudgedBy(h.Since(follower.Position())) })

	if (got > 20_000) || judge.ConcernsAll() {
		t.Errorf("a cut of one record allocates %d bytes, and needs a walk over the slot: %v", got, judge.ConcernsAll())
	}
}

func TestTrimmingGivesMemoryBack(t *testing.T) {
	owner, h := withLongLog(1000)
	upTo := h.Position()
	h.Note(owner, 20*second, Record{Key: other, Kind: Set})

	h.Trim(upTo)

	if got := cap(h.logs.of(owner).records); got > 4 {
		t.Errorf("a log of one record has room for %d", got)
	}
}

// afterManyOwners returns a History at rest, in which each of KeptWriters owners has written and renewed.
func afterManyOwners() *History {
	h := &History{}

	for i := range Stamp(KeptWriters) {
		var owner Writer
		owner, h = takenOver(h, uint64(i), (1_800_000_000+i)*second)
		opened := h.Position()

		h.Note(owner, 0, Record{Key: other, Kind: Set}, Record{Key: session, Kind: Renewed})
		h.Trim(h.Position())
		h.Forget(owner, opened, KeptWriters)
	}

	return h
}

func TestAnAgreementDoesNotGrowWithTheOwnersOfEachSlot(t *testing.T) {
	const (
		shared = 1000

		perSlot   = 48
		perWriter = 20
	)

	h := afterManyOwners()

	var list []Slot
	for number := range uint16(shared) {
		list = append(list, Slot{number, h})
	}

	if size := len(Append(nil, list)); size > (perSlot*shared)+(perWriter*KeptWriters) {
		t.Errorf("%d slots take %d bytes, want one position, and %d for each", shared, size, perSlot)
	}
}

func TestOpeningASlotCopiesItsPositionOnlyAFewTimes(t *testing.T) {
	h := afterManyOwners()

	if got := bytesAllocatedBy(func() { takenOver(h, 1, 1_900_000_000*second) }); got > 16_000 {
		t.Errorf("opening a slot allocates %d bytes", got)
	}
}

func TestAVerdictAllocatesNothing(t *testing.T) {
	owner, h := served()
	behind := h.Clone()
	h.Flush(owner, 10*second, "unclassed")
	h.Fade(owner, 11*second, Everything)

	isIn := func(Scope) bool { return false }

	for _, judge := range []*Judge{behind.JudgedBy(h), h.Doubted()} {
		if got := testing.AllocsPerRun(100, func() { judge.Verdict(session, isIn) }); got != 0 {
			t.Errorf("a verdict allocates %v times", got)
		}
	}
}

func BenchmarkJudge(b *testing.B) {
	const records = 100_000

	_, behind := served()
	_, h := withLongLog(records)

	for b.Loop() {
		judge := behind.JudgedBy(h)
		for key := range judge.Keys() {
			judge.Verdict(key, nil)
		}
	}

	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*records), "ns/record")
}
