package changes

import (
	"math"
	"slices"
	"testing"
)

// What nodes do beside the acts of the model: logs from the engine, files, standstills and newcomers.

// expectOutdated compares which of the two keys a holder loses to another History.
func expectOutdated(t *testing.T, what string, holder, by *History, want ...uint64) {
	t.Helper()

	got := slices.DeleteFunc([]uint64{session, other}, func(key uint64) bool { return !verdictOf(holder, by, key).Outdated })
	if !slices.Equal(got, want) {
		t.Errorf("%s: the keys %v are outdated, want %v", what, got, want)
	}
	if _, err := Parse(Append(nil, []Slot{{History: by}})); err != nil {
		t.Errorf("%s: the History cannot be sent: %v", what, err)
	}
}

func TestExtendTakesOnlyTheChangesThatAreNew(t *testing.T) {
	deleted := func(key uint64, at Stamp) Record { return Record{Key: key, Stamp: at, Kind: Changed} }

	for _, tc := range []struct {
		name string
		log  Changes
		want []uint64
	}{
		{"records in no order", Changes{Records: []Record{deleted(other, 5*second), deleted(session, 2*second)}}, []uint64{other}},
		{"a record beyond the position", Changes{Records: []Record{deleted(other, 20*second)}}, []uint64{other}},
		{"a purge", Changes{Removals: []Removal{{Scope: "p:", Stamp: 5 * second}}}, []uint64{other}},
		{"a floor", Changes{Floor: 5 * second}, []uint64{session, other}},
		{"sweeps that it has seen", Changes{Floor: 2 * second, Removals: []Removal{{Scope: Everything, Stamp: 2 * second}}}, nil},
	} {
		owner, h := served()
		away := h.Clone()
		h.Extend(owner, 10*second, tc.log)
		expectOutdated(t, tc.name, away, h, tc.want...)

		again := h.Clone()
		again.Extend(owner, 10*second, tc.log)
		if !again.Equal(h) || (h.Position().Last(owner) != 10*second) {
			t.Errorf("%s: the History is %+v, and after a repetition %+v", tc.name, h, again)
		}
	}
}

func TestAFloorFromBeforeItsWriterConcernsOnlyThoseThatNeverFollowedIt(t *testing.T) {
	_, away := served()
	owner, h := takenOver(away, 2, 10*second)
	follower := h.Clone()
	h.Extend(owner, 20*second, Changes{Floor: 1})

	expectOutdated(t, "a stranger", away, h, session, other)
	expectOutdated(t, "a follower", follower, h)
}

func TestWhatIsSetRightAfterTheEndOfAProcessIsClearlyLater(t *testing.T) {
	owner, file := served()
	file.Flush(owner, 3*second, Everything)
	file.Note(owner, 3*second, Record{Key: session, Kind: Changed}, Record{Key: other, Kind: Changed})

	next, standIn := takenOver(&History{}, 2, 3*second)
	standIn.Note(next, 3*second+10, Record{Key: other, Kind: Set})
	standIn.Note(next, 3*second+11, Record{Key: session, Kind: Set})
	expectOutdated(t, "while the process may run", standIn, file, session, other)

	file.End(3*second + 10)
	expectOutdated(t, "after its end", standIn, file, other)
}

func TestAVoidedNewcomerHarmsOnlyItsOwnCopies(t *testing.T) {
	_, host := served()
	tried, newcomer := takenOver(&History{}, 2, 10*second)
	replica := newcomer.Clone()

	newcomer.Flush(tried, 11*second, Everything)
	newcomer.Note(tried, 12*second, Record{Key: session, Kind: Changed})
	newcomer.Private = 12 * second
	newcomer.Note(tried, 13*second, Record{Key: other, Kind: Changed})

	isPurge := func(s Scope) bool { return s != Everything }
	newcomer.Void(isPurge)
	if (newcomer.Private != 0) || !newcomer.YieldsTo(host) || newcomer.YieldsTo(replica) {
		t.Errorf("the History is still private, or does not yield to its host alone: %+v", newcomer)
	}
	expectOutdated(t, "the host", host, newcomer, other)
	expectOutdated(t, "its own replica", replica, newcomer, session, other)

	purging, public := takenOver(&History{}, 3, 10*second)
	public.Flush(purging, 11*second, "p:")
	public.Note(purging, 12*second, Record{Key: session, Kind: Changed})
	before := public.Clone()

	public.Void(isPurge)
	if !public.Equal(before) {
		t.Errorf("a public purge and a record have become %+v", public)
	}
}

func TestAnEnforcedSuspicionCostsOnlyTheCopiesThatHaveHadIt(t *testing.T) {
	for _, cause := range []Cause{Standstill, Stop} {
		owner, h := served()
		elsewhere := h.Clone()
		h.Suspect(Writer{Process: 9, Since: 5 * second}, 5*second, Doubt{Cause: cause, Hides: true})
		h.Note(owner, 5*second, Record{Key: other, Kind: Set})

		got := []Verdict{verdictOf(h, h, session), verdictOf(h, h, other)}
		if want := []Verdict{{Hidden: true}, {}}; !slices.Equal(got, want) {
			t.Errorf("cause %d: an older entry and a newer one have the verdicts %+v, want %+v", cause, got, want)
		}

		follower := h.Clone()
		h.Enforce(owner, 600*second, h.Doubts()[0].At)
		expectOutdated(t, "a follower", follower, h, session)

		if verdictOf(elsewhere, h, session).Outdated {
			t.Errorf("cause %d: a copy that was never in doubt loses its entry", cause)
		}
	}
}

func TestACopyThatWasBornAfterASweepNeedsNoLogToBeSpared(t *testing.T) {
	owner, flushed := served()
	flushed.Trim(flushed.Position())
	flushed.Flush(owner, 10*second, Everything)

	expectOutdated(t, "born clearly later", &History{Origin: Origin{Born: 12 * second}}, flushed)
	expectOutdated(t, "born too soon", &History{Origin: Origin{Born: 12*second - 1}}, flushed, session, other)

	flushed.Note(owner, 11*second, Record{Key: other, Kind: Changed})
	expectOutdated(t, "a record still counts", &History{Origin: Origin{Born: 20 * second}}, flushed, other)
}

func TestTrimBeforeKeepsTheLaterRecords(t *testing.T) {
	owner, h := served()
	away := h.Clone()
	h.Note(owner, 10*second, Record{Key: other, Kind: Changed})

	h.TrimBefore(10 * second)
	expectOutdated(t, "the record is at the stamp", away, h, other)
	h.TrimBefore(10*second + 1)
	expectOutdated(t, "it is before the stamp", away, h, session, other)
}

func TestTrimmedSlotsWithTheSameOwnersAreEqual(t *testing.T) {
	owner, a := served()
	b := a.Clone()
	b.Note(owner, 3*second, Record{Key: other, Kind: Changed})

	for _, h := range []*History{a, b} {
		h.Advance(owner, 10*second)
		h.TrimBefore(11 * second)
	}
	if !a.Equal(b) {
		t.Errorf("%+v differs from %+v", a, b)
	}
}

func TestCondenseForgetsOldWritersAndStillOutdatesTheirCopies(t *testing.T) {
	_, h := served()
	file := h.Clone()
	for process := uint64(2); process < 8; process++ {
		owner, next := takenOver(h, process, Stamp(process)*10*second)
		h = next
		h.Writer = owner
	}
	follower := h.Clone()

	h.Condense(math.MaxInt)
	expectOutdated(t, "a file, while all writers are kept", file, h)

	h.Condense(3)
	if h.Position().Writers() != 3 {
		t.Errorf("%d writers are left, want 3", h.Position().Writers())
	}
	expectOutdated(t, "a file", file, h, session, other)
	expectOutdated(t, "a follower", follower, h)
}

func TestHasFollowedCountsAnyLaterStampOfTheProcessButNoDoubt(t *testing.T) {
	owner, h := served()
	awaited := Writer{Process: 2, Since: second}
	h.Await(awaited)

	for w, want := range map[Writer]bool{owner: true, {1, 2 * second}: true, {1, 2*second + 1}: false, awaited: false, {3, 1}: false} {
		if got := h.HasFollowed(w); got != want {
			t.Errorf("it has followed %+v: %v, want %v", w, got, want)
		}
	}
}

func TestOnlyRecordsSweepsAndOpenDoubtsAreNews(t *testing.T) {
	owner, before := served()

	for _, tc := range []struct {
		name string
		act  func(h *History)
		want bool
	}{
		{"time passes", func(h *History) { h.Advance(owner, 9*second) }, false},
		{"the log is trimmed", func(h *History) { h.Trim(h.Position()) }, false},
		{"a write", func(h *History) { h.Note(owner, 9*second, Record{}) }, true},
		{"a flush", func(h *History) { h.Flush(owner, 9*second, Everything) }, true},
		{"a doubt", func(h *History) { h.Await(Writer{Process: 2, Since: second}) }, true},
		{"a doubt that the other ends", func(h *History) { h.Await(Writer{Process: 1, Since: second + 1}) }, false},
	} {
		h := before.Clone()
		tc.act(h)

		if got := h.HasNewsFor(before); got != tc.want {
			t.Errorf("%s: that is news: %v, want %v", tc.name, got, tc.want)
		}
	}
}

func TestAFloorThatHasSunkStillOutdatesUpToAMissedDelete(t *testing.T) {
	owner := Writer{Process: 1, Since: 100}
	const deleted = 20 * ClearlyLater

	served := new(History)
	served.Extend(owner, deleted+1, Changes{Floor: 200, Missed: deleted})
	parsed, err := Parse(Append(nil, []Slot{{History: served}}))
	if err != nil {
		t.Fatal(err)
	}

	follower := new(History)
	follower.Extend(owner, 200, Changes{})
	stranger := new(History)
	stranger.Note(Writer{Process: 2, Since: 100}, deleted-1, Record{Key: 7, Kind: Set})

	if follower.JudgedBy(parsed[0].History).OutdatesAny() {
		t.Error("the follower loses entries")
	}
	if !stranger.JudgedBy(parsed[0].History).Verdict(7, nil).Outdated {
		t.Error("a value from before the delete stays")
	}
}

func TestVoidedChangesSpareAHostThatHasMetALaggingFollowerOfTheNewcomer(t *testing.T) {
	_, host := served()
	tried, newcomer := takenOver(&History{}, 2, 10*second)
	host.Learn(newcomer)

	newcomer.Flush(tried, 11*second, Everything)
	newcomer.Void(func(Scope) bool { return false })

	expectOutdated(t, "the host", host, newcomer)
}

func TestADeleteKeepsItsAgeWhenTheClockOfItsProcessJumps(t *testing.T) {
	slow, behind := takenOver(&History{}, 1, 10*second)
	behind.Note(slow, 11*second, Record{Key: session, Kind: Changed})
	fast, ahead := takenOver(&History{}, 2, 100*second)
	ahead.Note(fast, 105*second, Record{Key: session, Kind: Set})
	expectOutdated(t, "before the jump", ahead, behind)

	behind.Redate(slow.Process, 100*second)
	parsed, err := Parse(Append(nil, []Slot{{History: behind}}))
	if err != nil {
		t.Fatal(err)
	}
	expectOutdated(t, "after it", ahead, parsed[0].History, session)
}
