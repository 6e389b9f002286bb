package keylog

import (
	"fmt"
	"hash/maphash"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

var seed = maphash.MakeSeed()

func changeOf(key string, flags Flags) *Change {
	return &Change{Key: []byte(key), Hash: maphash.String(seed, key), Flags: flags}
}

// takeAll makes a cut of all that waits in a shard.
func takeAll(f *Follower, shard int) (records []Record, position Stamp) {
	for l := f.Open(shard); l.Waiting() > 0; {
		records = append(records, l.Take())
	}

	return records, f.Cut(shard)
}

// The model keeps every record, and searches by names.
func TestLogAgreesWithAPlainList(t *testing.T) {
	type entry struct {
		name  string
		slot  uint16
		flags Flags
	}

	for walk := range uint64(30) {
		r := rand.New(rand.NewPCG(walk, 1))
		f := NewFollower(new(Clock), 1)
		var model []entry
		var confirmed, cut, next, flushed int
		keys := 1 + r.IntN(400)

		for step := range 3000 {
			key := fmt.Sprint(strings.Repeat("k", r.IntN(2)*100), r.IntN(keys))
			c := changeOf(key, Flags(r.IntN(64))&^Flush)
			c.Slot = uint16(r.IntN(2))
			c.DB = dbkey.DB(r.IntN(2))
			c.Hash %= 64 // many collide

			e := entry{string(dbkey.Name(c.DB, c.Key)), c.Slot, c.Flags}
			from := max(next, flushed)
			waits := slices.IndexFunc(model[from:], func(o entry) bool { return (o.name == e.name) && (o.slot == e.slot) })
			if f.Waits(0, c) != (waits >= 0) {
				t.Fatalf("walk %d, step %d: %q waits: %v, want the opposite", walk, step, e.name, waits < 0)
			}

			switch act := r.IntN(100); {
			case act == 0:
				f.Note(0, &Change{Flags: Flush}, 1)
				model = append(model, entry{flags: Flush})
				flushed = len(model)
			case act < 4:
				l := f.Open(0)
				for range r.IntN(l.Waiting() + 1) {
					l.Take()
					next++
				}
				f.Pause(0)
				if r.IntN(2) == 0 {
					f.Cut(0)
					cut = next
				}
			case act < 6:
				f.Confirm()
				confirmed = cut
			case act < 8:
				f.Shrink(0)
			case waits >= 0:
				f.Note(0, c, 1)
				model[from+waits].flags = model[from+waits].flags.with(c.Flags)
			default:
				f.Note(0, c, 1)
				model = append(model, e)
			}

			if step%20 > 0 {
				continue
			}

			var got []entry
			taken := 0
			for record, wasTaken := range f.Unconfirmed(0) {
				got = append(got, entry{string(record.Name), record.Slot, record.Flags})
				if wasTaken {
					taken++
				}
			}
			waiting, oldest := f.Backlog()
			if !slices.Equal(got, model[confirmed:]) || (taken != next-confirmed) || (waiting != len(model)-next) || ((oldest != 0) != (cut < len(model))) {
				t.Fatalf("walk %d, step %d: %d records, %d taken and %d waiting; want %d, %d and %d",
					walk, step, len(got), taken, waiting, len(model)-confirmed, next-confirmed, len(model)-next)
			}
		}
	}
}

func TestChangeOutranksTheRenewalsOfItsRecord(t *testing.T) {
	f := NewFollower(new(Clock), 1)
	f.Note(0, changeOf("k", Redated), 1)
	f.Note(0, changeOf("k", Outdates), 2)
	f.Note(0, changeOf("k", Redated), 3)

	records, position := takeAll(f, 0)
	if (len(records) != 1) || (records[0].Flags != Outdates) || (records[0].First != 1000) || (records[0].Last != 3000) || (position != 3000) {
		t.Errorf("the records are %+v at %d; want one that outdates, from 1000 to 3000", records, position)
	}
}

func TestFullLogLeavesOutWhatCostsLeast(t *testing.T) {
	f := NewFollower(new(Clock), 4)
	count := 0
	fill := func(flags Flags) int {
		for f.Note(count%4, changeOf(fmt.Sprint(count), flags), 1) {
			count++
		}
		return count
	}

	for _, kind := range []Flags{Created | Outdates, Outdates, Redated, Class | Outdates, Flush | Outdates} {
		if got, limit := fill(kind), int(limitOf(kind)); (got < limit) || (got > limit+4*countEvery) {
			t.Errorf("changes with the flags %b are left out from %d on, want %d", kind, got, limit)
		}
	}

	for shard := range 4 {
		takeAll(f, shard)
	}
	f.Confirm()
	for range 2 {
		for shard := range f.Holding() {
			f.Shrink(shard)
		}
	}
	if f.Crowded() || (f.Bytes() > 4*keptBytes) || (len(slices.Collect(f.Holding())) > 0) {
		t.Errorf("after the burst the logs weigh %d and take %d bytes; want nearly nothing", f.Weight(), f.Bytes())
	}
}

func TestShardsTakeTurns(t *testing.T) {
	f := NewFollower(new(Clock), 256)
	for _, shard := range []int{0, 63, 64, 70, 255} {
		f.Note(shard, changeOf("k", 0), 1)
	}

	for from, want := range map[int][]int{0: {0, 63, 64, 70, 255}, 65: {70, 255, 0, 63, 64}, 255: {255, 0, 63, 64, 70}} {
		if got := slices.Collect(f.Behind(from)); !slices.Equal(got, want) {
			t.Errorf("from %d the shards are %v, want %v", from, got, want)
		}
	}
}

// A reader takes only some shards, and never locks the others.
func TestNoChangeArrivesBelowAPosition(t *testing.T) {
	const shards = 4
	clock := new(Clock)
	f := NewFollower(clock, shards)
	var locks [shards]sync.Mutex

	var writers sync.WaitGroup
	for shard := range shards {
		writers.Go(func() {
			for i := range 20_000 {
				locks[shard].Lock()
				f.Note(shard, changeOf(fmt.Sprint(i%50), Outdates), 1)
				locks[shard].Unlock()
			}
		})
	}

	var positions [shards]Stamp
	for round := range 20_000 {
		until := clock.Tick(1)

		shard := round % shards
		locks[shard].Lock()
		records, position := takeAll(f, shard)
		locks[shard].Unlock()
		if (len(records) > 0) && (records[0].First <= positions[shard]) {
			t.Fatalf("a change with the stamp %d comes after the position %d", records[0].First, positions[shard])
		}
		positions[shard] = max(positions[shard], position)
		f.Confirm()

		if _, oldest := f.Backlog(); oldest != 0 {
			until = min(until, oldest-1)
		}
		for i := range positions {
			positions[i] = max(positions[i], until)
		}
	}
	writers.Wait()
}

func TestNotingAChangeAllocatesNothing(t *testing.T) {
	f := NewFollower(new(Clock), 1)
	var changes []*Change
	for i := range 100 {
		changes = append(changes, changeOf(fmt.Sprint(i), Outdates))
	}

	round := func() {
		for _, c := range changes {
			f.Note(0, c, 1)
		}
		for l := f.Open(0); l.Waiting() > 0; {
			l.Take()
		}
		f.Cut(0)
		f.Confirm()
	}
	round()
	round()

	if n := testing.AllocsPerRun(100, round); n > 0 {
		t.Errorf("100 changes allocate %v times, want 0", n)
	}
}
