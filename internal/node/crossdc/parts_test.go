package crossdc

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

func TestKeyQueueMergesOnlyWhatWasNotHandedOut(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var q keyQueue
	var want []string
	handedOut, indexed := 0, false
	for i := range 5000 {
		key := strings.Repeat("k", r.IntN(200))
		if waits := slices.Contains(want[handedOut:], key); q.waiting([]byte(key)) != waits {
			t.Fatalf("step %d: waiting is not %v", i, waits)
		} else if !waits {
			q.push([]byte(key))
			want = append(want, key)
		}
		indexed = indexed || q.index != nil
		if r.IntN(15) > 0 {
			continue
		}
		keys, end := q.handOut(r.IntN(8000))
		got := slices.Collect(keys.all())
		if !slices.EqualFunc(got, want[:len(got)], func(a []byte, b string) bool { return string(a) == b }) {
			t.Fatalf("step %d: other keys were lent", i)
		}
		handedOut = max(handedOut, len(got))
		if r.IntN(2) == 0 {
			q.cut(end)
			q.cut(end) // two nodes may confirm the same
			want, handedOut = want[len(got):], handedOut-len(got)
		}
		if int(q.count) != len(want) || len(q.index) > len(want) {
			t.Fatalf("step %d: %d keys, %d in the index, want %d", i, q.count, len(q.index), len(want))
		}
	}
	if !indexed {
		t.Error("the index was never used")
	}
}

// formatOne must stay readable: twins are upgraded one after the other, and a handover may be a file.
var formatOne = map[string]message{
	"\x01\x07\x00\x00\x00\x09\x02\x01k\x03": &question{link: 7, room: 9, wants: packed("\x01k"), had: 3},
	"\x01\x01\x01\x07\x01\x05" + strings.Repeat("\x00", 19) + "\x03a:1\x0b\x04\x01\x05\x01\x02\x01k\x01\x01k\x01v\x09\x03\x02\x01\x01n\x08\x02\x01\x06\x00\x00": &answer{
		memberList: &memberList{[]uint64{7}, []member{{[20]byte{5}, "a:1"}}}, linked: true, complete: true, held: 4, batches: []batch{{5, lost, packed("\x01k")}},
		values: []value{{[]byte("k"), []byte("v"), 9, 3, engine.TypeString}}, handled: 2, names: []name{{[]byte("n"), 8, 2}}, sampled: 1, side: side{paused: true, linkBacklog: 6}},
	"\x01\x03\x01\x01w\x01\x05\x02\x02\x01k\x01\x06\x01\x07\x02\x01m\x08": &handover{boot: 3,
		links: []linkBacklog{{link: "w", batches: []batch{{5, flushed, packed("\x01k")}}}}, slots: []slotNote{{6, lost, 7, packed("\x01m"), 8}}},
}

func emptyLike(m message) message { return reflect.New(reflect.TypeOf(m).Elem()).Interface().(message) }

func TestFormatOne(t *testing.T) {
	for text, want := range formatOne {
		got := emptyLike(want)
		if err := decode([]byte(text+"later fields"), got); err != nil || !reflect.DeepEqual(got, want) || string(encode(nil, want)) != text {
			t.Errorf("%q gives %+v, %v", text, got, err)
		}
		for n := range len(text) {
			if decode([]byte(text[:n]), emptyLike(want)) == nil {
				t.Errorf("%q was accepted", text[:n])
			}
		}
	}
	records, err := linkSchema().Codec.Decode([]byte(`{"format":1,"records":[{"name":"west","stamp":5,"id":"7","addrs":["a:1"],"skip":["lock:"],"paused":true}]}`))
	if want := (record{Name: "west", Stamp: 5, ID: 7, Addrs: []string{"a:1"}, Skip: []string{"lock:"}, Paused: true}); !reflect.DeepEqual(records, []record{want}) {
		t.Errorf("%+v, %v", records, err)
	}
}

// withAddenda are messages with the fields that release c39995a leaves unread.
var withAddenda = []message{
	&question{link: 7, wants: packed{}, caller: &caller{member: member{[20]byte{5}, "a:1"}, boot: 9, sealedRecord: []byte("k"), forgotten: true,
		farewell: &farewell{batches: []batch{{5, lost, packed("\x01k")}}, allSent: true}}},
	&answer{batches: []batch{}, values: []value{}, names: []name{}, standing: &standing{link: 7, boots: []uint64{9}, sealedRecord: []byte("k"), serves: &slotSet{3}}},
	&handover{links: []linkBacklog{}, slots: []slotNote{}, changes: &pastChanges{slots: slotSet{3}, toldTo: []string{"west"}, trial: true}},
}

func TestAddendaFollowFormatOne(t *testing.T) {
	for _, want := range withAddenda {
		text, got := encode(nil, want), emptyLike(want)
		if err := decode(append(text, "later fields"...), got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%+v became %+v, %v", want, got, err)
		}
		switch m := got.(type) {
		case *question:
			m.caller = nil
		case *answer:
			m.standing = nil
		case *handover:
			m.changes = nil
		}
		if !bytes.HasPrefix(text, encode(nil, got)) {
			t.Errorf("%T does not begin as format 1", want)
		}
	}
}

func TestEndingsThatWereNotedAtOnceAreAllKept(t *testing.T) {
	noted := func(stamp uint64, first, second ending) []memo {
		return []memo{{Name: "west", Stamp: stamp, Processes: []twinProcess{{Boot: 1, Ending: first, Turn: uint64(first)}, {Boot: 2, Ending: second, Turn: uint64(second)}}}}
	}
	a, b := noted(1, allSent, running), noted(2, running, allSent)
	for _, got := range [][]memo{mergeMemos(a, b), mergeMemos(b, a)} {
		if !reflect.DeepEqual(got, noted(2, allSent, allSent)) {
			t.Errorf("%+v", got)
		}
	}
	if !reflect.DeepEqual(b, noted(2, running, allSent)) {
		t.Error("an argument was changed")
	}
}

func FuzzMessages(f *testing.F) {
	for text := range formatOne {
		f.Add([]byte(text))
	}
	for _, m := range withAddenda {
		f.Add(encode(nil, m))
	}
	f.Add(encode(nil, &question{slots: &slotSet{1, 1 << 63}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		for range packed(b).all() {
		}
		for _, m := range []message{new(question), new(answer), new(handover)} {
			if again := emptyLike(m); decode(b, m) == nil && (decode(encode(nil, m), again) != nil || !bytes.Equal(encode(nil, m), encode(nil, again))) {
				t.Errorf("%+v became %+v", m, again)
			}
		}
	})
}

func TestWritesAllocateNothing(t *testing.T) {
	eng, err := engine.New(engine.Options{Seed: 1, NoBackground: true, Now: func() int64 { return 1e9 }})
	if err != nil {
		t.Fatal(err)
	}
	defer eng.Close()
	s := &Service{o: Options{Backlog: 1 << 20}, eng: eng, ctx: t.Context(), budget: bucket{rate: 1}}
	l := s.newLink()
	l.record.Store(&record{Skip: []string{"lock:"}})
	s.links.Store(&[]*clusterLink{l})
	eng.SetServing(1, true)
	eng.Audit(auditor{s})
	key, n := make([]byte, 0, 16), 0
	if allocs := testing.AllocsPerRun(100, func() {
		n++
		key = append(key[:0], byte(n))
		_ = eng.Set(1, key, []byte("a"), 0)
		_ = eng.Set(1, key, []byte("b"), 0)
		_, _ = eng.Delete(1, key)
	}); allocs > 0 || l.backlogKeys.Load() != 2*int64(n) { // a comparison and an invalidation each
		t.Errorf("%v allocations, %d owed keys", allocs, l.backlogKeys.Load())
	}
}

func TestPartialReceiptHidOldDebts(t *testing.T) {
	eng, err := engine.New(engine.Options{Seed: 1, MaxBytes: 1 << 20, Now: func() int64 { return 1e12 }})
	if err != nil {
		t.Fatal(err)
	}
	defer eng.Close()
	s := &Service{o: Options{Backlog: 1 << 20}, eng: eng, ctx: t.Context()}
	l, slots := s.newLink(), new(slotSet)
	defer l.cancel()
	slots.Add(7)
	began := s.now()
	s.queueInvalidation(l, 7, []byte("first"), began)
	s.queueInvalidation(l, 7, []byte("second"), began)
	_, receipts, _ := s.collect(l, slots, 0, 1)
	if keys := s.acknowledge(l, receipts, slots); keys != 1 || l.backlog[7].since != began {
		t.Errorf("%d keys are settled, and the other is owed since %v, want %v", keys, l.backlog[7].since, began)
	}
}

func TestTypesAndFlushesOfDatabasesOnTheWire(t *testing.T) {
	flush := packed("\x01k").with(dbkey.Whole(0))
	want := &answer{batches: []batch{{5, 0, flush}, {6, flushed, flush}, {7, 0, packed{}.with(dbkey.Whole(1))}}, names: []name{},
		values: []value{{[]byte("s"), []byte("v"), 9, 0, engine.TypeString}, {[]byte("h"), []byte("v"), 9, 0, engine.TypeHash}}}
	got := new(answer)
	if err := decode(encode(nil, want), got); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v", got, err)
	}

	ofLastRelease := batch{5, flushed, slices.Clip(flush).with(forOlderTwins())}
	if read := ofLastRelease.fromWire(); !reflect.DeepEqual(read, want.batches[0]) {
		t.Errorf("a flush of database 0 from 0.3.0 is read as %+v, want no order to age the slot", read)
	}
}

func TestBacklogGrewBeyondItsLimit(t *testing.T) {
	eng, err := engine.New(engine.Options{Seed: 1, MaxBytes: 1 << 20, Now: func() int64 { return 1e12 }})
	if err != nil {
		t.Fatal(err)
	}
	defer eng.Close()
	for limit := int64(100); limit < 8*scanBytes; limit += limit / 10 {
		s := &Service{o: Options{Backlog: limit}, eng: eng, ctx: t.Context()}
		l := s.newLink()
		for n := 0; l.counters.overflows.Load() == 0; n++ {
			s.queueInvalidation(l, 1, []byte{'k', byte(n), byte(n >> 8)}, 1)
		}
		if held := l.backlogBytes.Load(); held > limit || l.backlogKeys.Load() == 0 {
			t.Errorf("%d keys take %d bytes, limit %d", l.backlogKeys.Load(), held, limit)
		}
	}
}
