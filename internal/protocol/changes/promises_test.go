package changes

import (
	"slices"
	"testing"
)

// Stories that users meet, one for each promise that the model's checks leave open.

const (
	second Stamp = 1_000_000

	session uint64 = 1
	other   uint64 = 2
)

// verdictOf returns what holds for a holder's entry once it has learned from another History.
func verdictOf(holder, by *History, key uint64) Verdict {
	isIn := func(Scope) bool { return key != session }

	verdict := holder.JudgedBy(by).Verdict(key, isIn)
	if verdict.Outdated {
		return verdict
	}

	learned := holder.Clone()
	learned.Learn(by)

	doubted := learned.Doubted().Verdict(key, isIn)
	doubted.Renewed = verdict.Renewed

	return doubted
}

// served returns an owner that has set both keys at second 2.
func served() (Writer, *History) {
	owner := Writer{Process: 1, Since: second}

	h := &History{}
	h.Note(owner, 2*second, Record{Key: session, Kind: Set, Class: true}, Record{Key: other, Kind: Set})

	return owner, h
}

// takenOver returns a new owner of a copy of h.
func takenOver(h *History, process uint64, now Stamp) (Writer, *History) {
	owner := Writer{Process: process, Since: now}

	return owner, Unite(owner, now, h)
}

func TestAReplicaThatWasCutOffUndoesNoLogout(t *testing.T) {
	owner, primary := served()
	lone, replica := takenOver(primary, 2, 10*second)

	primary.Note(owner, 11*second, Record{Key: session, Kind: Changed})
	replica.Note(lone, 20*second, Record{Key: session, Kind: Renewed}, Record{Key: other, Kind: Renewed})

	if got := verdictOf(replica, primary, session); !got.Outdated {
		t.Errorf("the renewed session has the verdict %+v after its logout", got)
	}
	if got := verdictOf(primary, replica, other); got != (Verdict{Renewed: true}) {
		t.Errorf("a key that was only renewed elsewhere has the verdict %+v, want that it stays", got)
	}
}

func TestOnlyAClearlyLaterSetOutlastsAChangeOnTheOtherSide(t *testing.T) {
	for _, c := range []struct {
		kind  Kind
		after Stamp
		stays bool
	}{
		{Set, ClearlyLater, true},
		{Set, ClearlyLater - 1, false},
		{Created, 10 * ClearlyLater, false},
		{Changed, 10 * ClearlyLater, false},
	} {
		left, leftCopy := served()
		right, rightCopy := takenOver(leftCopy, 2, 10*second)

		leftCopy.Note(left, 20*second, Record{Key: other, Kind: Changed})
		rightCopy.Note(right, 20*second+c.after, Record{Key: other, Kind: c.kind})

		if stays := !verdictOf(rightCopy, leftCopy, other).Outdated; stays != c.stays {
			t.Errorf("a write of kind %d, %d µs after the other side's: stays is %v, want %v", c.kind, c.after, stays, c.stays)
		}
	}
}

func TestAReturningNodeIsToldOnlyWhatChanged(t *testing.T) {
	_, file := served()
	standIn, current := takenOver(file, 2, 10*second)
	for i := range Stamp(1000) {
		current.Note(standIn, 11*second+i, Record{Key: other, Kind: Set})
	}

	news := current.Since(file.Position())
	judge := file.JudgedBy(news)

	if keys := slices.Collect(judge.Keys()); judge.ConcernsAll() || !slices.Equal(keys, []uint64{other}) {
		t.Errorf("the judge names the keys %v, and all: %v; want only key %d", keys, judge.ConcernsAll(), other)
	}
	if size := len(Append(nil, []Slot{{History: news}})); size > 100 {
		t.Errorf("a thousand writes of one key take %d bytes, want one record", size)
	}
}

func TestACopyThatMissedNothingIsBehindNoFloor(t *testing.T) {
	owner, h := served()
	away := h.Clone()

	h.Advance(owner, 3600*second)
	h.Trim(h.Position())

	if got := verdictOf(away, h, other); got != (Verdict{}) {
		t.Errorf("after an hour without a change, the verdict is %+v", got)
	}
}

func TestTheLargerOfTwoOverflowedSidesFadesButForItsClasses(t *testing.T) {
	_, large, small := overflowedSides()
	united := Unite(Writer{Process: 1, Since: 30 * second}, 30*second, large, small)

	got := []Verdict{verdictOf(large, united, other), verdictOf(small, united, other), verdictOf(large, united, session)}
	if want := []Verdict{{Fades: true}, {Outdated: true}, {}}; !slices.Equal(got, want) {
		t.Errorf("the larger's key, the smaller's and a session have the verdicts %+v, want %+v", got, want)
	}
}

func TestAFileIsHiddenUntilAFollowerOfItsStandInTurnsUp(t *testing.T) {
	_, file := served()
	standIn, follower := takenOver(file, 2, 10*second)
	follower.Note(standIn, 11*second, Record{Key: other, Kind: Changed})
	file.Await(standIn)

	_, alone := takenOver(file, 3, 20*second)
	if got := verdictOf(alone, alone, session); !got.Hidden {
		t.Errorf("without the stand-in's changes, the verdict is %+v", got)
	}

	got := []Verdict{verdictOf(alone, follower, session), verdictOf(alone, follower, other)}
	if want := []Verdict{{}, {Outdated: true}}; !slices.Equal(got, want) {
		t.Errorf("with its follower, the unchanged and the deleted key have the verdicts %+v, want %+v", got, want)
	}
}

func TestANodeThatGaveUpOnALivingOwnerCostsItNothing(t *testing.T) {
	owner, primary := served()
	file := primary.Clone()
	file.Await(owner)

	cutOff := &History{}
	awaited := cutOff.Await(owner)
	lone, cutOff := takenOver(cutOff, 2, 10*second)
	cutOff.Enforce(lone, 3600*second, awaited)
	cutOff.Trim(cutOff.Position())

	got := []Verdict{verdictOf(primary, cutOff, session), verdictOf(file, cutOff, session)}
	if want := []Verdict{{}, {Outdated: true}}; !slices.Equal(got, want) {
		t.Errorf("the owner's session and that of a snapshot have the verdicts %+v, want %+v", got, want)
	}
}

func TestAReplicaThatFadesAfterACrashStopsWhenItsOwnerIsBack(t *testing.T) {
	owner, primary := served()
	file := primary.Clone()
	file.Await(owner)

	replica := primary.Clone()
	replica.Show(replica.Await(owner))
	united := Unite(Writer{Process: 2, Since: 10 * second}, 10*second, file, replica)

	got := []Verdict{verdictOf(replica, united, session), verdictOf(united, primary, session), verdictOf(primary, united, session)}
	if want := []Verdict{{Fades: true}, {}, {}}; !slices.Equal(got, want) {
		t.Errorf("without the owner, with it, and at the owner, the verdicts are %+v, want %+v", got, want)
	}
}

func TestAReturningFileCostsItsStandInNoNewEntry(t *testing.T) {
	_, file := served()
	file.Trim(file.Position())

	standIn, h := takenOver(&History{}, 2, 10*second)
	h.Note(standIn, 11*second, Record{Key: other, Kind: Created})

	if got := verdictOf(h, file, other); got != (Verdict{}) {
		t.Errorf("a counter that was begun at the stand-in has the verdict %+v", got)
	}
}

func TestAnOwnerHidesAndFadesOnlyWhatItHasNow(t *testing.T) {
	owner, h := served()
	hidden := h.Await(Writer{Process: 2, Since: 5 * second})
	fading := h.Fade(owner, 10*second, Everything)
	h.Note(owner, 10*second, Record{Key: other, Kind: Created})

	got := []Verdict{verdictOf(h, h, session), verdictOf(h, h, other)}
	if want := []Verdict{{Hidden: true, Fades: true}, {}}; !slices.Equal(got, want) {
		t.Errorf("an old and a new entry have the verdicts %+v, want %+v", got, want)
	}

	follower := h.Clone()
	h.Trust(hidden)
	if got := verdictOf(follower, h, session); got != (Verdict{Fades: true}) {
		t.Errorf("once the owner trusts it, the follower's old entry has the verdict %+v", got)
	}

	h.Enforce(owner, 600*second, fading)
	got = []Verdict{verdictOf(follower, h, session), verdictOf(follower, h, other)}
	if want := []Verdict{{Outdated: true}, {}}; !slices.Equal(got, want) {
		t.Errorf("after the fading, the follower's entries have the verdicts %+v, want %+v", got, want)
	}
}

func TestAFileFromBeforeAllKeptWritersCostsTheClusterNothing(t *testing.T) {
	_, file := served()
	file.Trim(file.Position())

	cluster := file
	for i := range Stamp(10 * KeptWriters) {
		var owner Writer
		owner, cluster = takenOver(cluster, uint64(2+i), (10+i)*second)
		cluster.Forget(owner, cluster.Position(), KeptWriters)
	}
	if got := cluster.Position().Writers(); got != KeptWriters {
		t.Errorf("the position lists %d writers, want %d", got, KeptWriters)
	}

	// The node with the file starts alone, and has a client, before it finds the cluster.
	lone, returned := takenOver(file, 1, 10_000*second)
	returned.Note(lone, 10_001*second, Record{Key: other, Kind: Changed})
	united := Unite(Writer{Process: 1, Since: 10_002 * second}, 10_002*second, cluster, returned)

	got := []Verdict{verdictOf(cluster, united, session), verdictOf(cluster, united, other), verdictOf(returned, united, session)}
	if want := []Verdict{{}, {Outdated: true}, {Outdated: true}}; !slices.Equal(got, want) {
		t.Errorf("the cluster's session, the deleted key and the file's session have the verdicts %+v, want %+v", got, want)
	}
	if !united.Position().Includes(returned.Position()) || returned.Position().Includes(united.Position()) {
		t.Error("the united position must include the returned one, and not the reverse")
	}
}
