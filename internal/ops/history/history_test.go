package history

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/event"
)

const epoch = 20_000 * Day

// busy is a row of a node with 200,000 commands a second.
func busy(rng *rand.Rand, at, span int64) *Row {
	r := &Row{At: at, Span: span, V: Values{0: 5e6, Commands: 2e5, Hits: 1e5, Misses: 1e4, Errors: 20, Evicted: 5e3, Expired: 5e3, BytesIn: 2e7, BytesOut: 1e8,
		CPU: 1e6, P99: 300, Slowest: 9000, Stall: 2000, RTT: 500, Clients: 900, Keys: 1e6, Memory: 1e7, Resident: 1e7, MachineFree: 1e8, CPUPressure: 30}}
	for s, v := range r.V {
		r.V[s] += rng.Int64N(v/5 + 1)
		if Series(s).Kind() == Count {
			r.V[s] *= span / Second
		}
	}
	r.V[Slots], r.V[MemoryLimit], r.V[MachineMemory] = 5000, 32<<30, 64<<30
	return r
}

func list(rows Rows) (out []Row) {
	for r := range rows {
		out = append(out, *r)
	}
	return out
}

func TestRowsInAnyOrderAndTwiceMakeOneTrack(t *testing.T) {
	for seed := range uint64(10) {
		rng := rand.New(rand.NewPCG(seed, 1))
		var want []Row
		for at := int64(epoch); len(want) < 100; at = want[len(want)-1].End() + rng.Int64N(10)/9*7777 {
			want = append(want, *busy(rng, at, Second+rng.Int64N(30)/29*90*Second))
		}
		var track Track
		for _, i := range append(rng.Perm(100), rng.Perm(100)...) {
			track.Add(&want[i])
		}
		from := rng.IntN(99)
		if !slices.Equal(list(Decode(Encode(track.Rows(0, maxTime)))), want) || !slices.Equal(list(track.Rows(want[from].At, want[98].End())), want[from:99]) {
			t.Fatalf("seed %d: the rows differ", seed)
		}
	}
}

func TestOldRowsAreJoinedWithoutLosingACount(t *testing.T) {
	var s Store
	s.Spare(epoch + 5*Minute)
	for i := range int64(1800) {
		s.Own.Add(&Row{epoch + i*Second, Second, Values{Hits: 7, P99: 10 - i%10, Keys: i}})
	}
	s.Tidy(epoch + 30*Minute)
	for at, want := range map[int64]Row{
		0:           {Span: CoarseStep, V: Values{Hits: 70, P99: 10, Keys: 9}},
		5 * Minute:  {Span: Second, V: Values{Hits: 7, P99: 10, Keys: 300}},
		15 * Minute: {Span: Second, V: Values{Hits: 7, P99: 10, Keys: 900}},
	} {
		want.At = epoch + at
		if s.Own.At(want.At) != want {
			t.Errorf("got %v, want %v", s.Own.At(want.At), want)
		}
	}
}

func heap() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// Three busy nodes for more than a day, with floods of events and a death every two hours.
func TestADayFitsItsMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("a day takes too long for -short")
	}
	rng, before, s := rand.New(rand.NewPCG(1, 1)), heap(), new(Store)
	const end = epoch + 25*Hour
	for now := int64(epoch); now < end; now += Minute {
		span := int64(CoarseStep)
		if now >= end-FineFor || os.Getenv("RINGCACHE_LONG") == "1" {
			span = Second
		}
		for _, k := range []*Kept{&s.Own, s.Keep(Source{ID: "a"}, now), s.Keep(Source{ID: "b"}, now), s.Keep(Source{ID: fmt.Sprint(now / 2 / Hour)}, now)} {
			for at := now; at < now+Minute; at += span {
				k.Add(busy(rng, at, span))
			}
			k.AddEvent(event.Event{Code: event.Note, AtMS: now, Text: strings.Repeat("x", 200)})
			k.AddSnapshot(Snapshot{Kind: "map", At: now, Data: make([]byte, 4000)})
		}
		if now%(2*Hour) == 0 {
			s.Spare(now)
		}
		if span == Second || now%Hour == 0 {
			s.Tidy(now)
		}
	}
	held := heap() - before
	t.Logf("%d KiB of heap for %d tracks", held>>10, len(s.All()))
	if held > MaxBytes*103/100 {
		t.Error("that is above the bound")
	}
	for _, k := range s.All() {
		from, to := k.Span()
		t.Logf("%q: %d KiB, %d minutes", k.ID, k.Bytes()>>10, (to-from)/Minute)
		if to-from < Minute || k.ID == "" && to-from < Day {
			t.Errorf("%q has lost too much", k.ID)
		}
	}
}

func TestAFloodOfEventsSparesTheRareOnes(t *testing.T) {
	var track Track
	track.AddEvent(event.Event{Code: event.Dead, AtMS: 1})
	for i := range int64(1000) {
		track.AddEvent(event.Event{Code: event.Note, ID: i, AtMS: 2 + i})
	}
	if all := track.Events(0, maxTime); all[0].Code != event.Dead || len(all) > 700 || all[len(all)-1].ID != 999 {
		t.Errorf("%d events, from %v", len(all), all[0])
	}
}

func TestThinningKeepsWhatLastedAndWhatWasNotable(t *testing.T) {
	var track Track
	track.AddSnapshot(Snapshot{Kind: "pins", At: epoch - Day, Data: new(Packer).Pack("old")})
	track.AddSnapshot(Snapshot{Kind: "pins", At: epoch - Hour, Data: new(Packer).Pack("lasting")})
	const incident = epoch + 18*Hour + 7*Minute
	for at := int64(epoch); at < epoch+Day; at += Minute {
		track.AddSnapshot(Snapshot{Kind: "big", At: at, Notable: at == incident, Data: make([]byte, 1000)})
	}
	track.Forget(epoch)
	for at := int64(epoch); at < epoch+Day; at += Minute {
		var pins string
		if s, _ := track.SnapshotAt("pins", at); s.Unpack(&pins) != nil || pins != "lasting" {
			t.Fatalf("the pins are %q", pins)
		}
		if s, _ := track.SnapshotAt("big", at); at-s.At > (epoch+Day-at)/8 || at == incident && s.At != at {
			t.Fatalf("in minute %d the snapshot is %d minutes old", (at-epoch)/Minute, (at-s.At)/Minute)
		}
	}
	if track.Bytes() > maxSnapshotBytes {
		t.Errorf("%d bytes", track.Bytes())
	}
}

func TestClockIsKnownWithinItsError(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 2))
	var c Clock
	for _, offset := range []int64{0, 700, -Hour} {
		for now := range int64(100) {
			there, back := rng.Int64N(40), rng.Int64N(40)
			c.Observe(now, now+there+offset, now+there+back)
			if c.Differs(Clock{Offset: offset}, 0) {
				t.Fatalf("%+v, the offset is %d", c, offset)
			}
		}
		if c.Error > 10 {
			t.Errorf("%+v after 100 readings", c)
		}
	}
}

func TestGrowth(t *testing.T) {
	for name, tc := range map[string]struct {
		hours, want int64
		memory      func(days float64) float64
	}{
		"steady":        {3, 1e9, func(d float64) float64 { return 1e9 * d }},
		"filled, flat":  {3, 0, func(d float64) float64 { return 1e9 * min(d, 0.02) }},
		"a daily cycle": {24, 1e9, func(d float64) float64 { return 1e9 * (d + 2 + math.Cos(2*math.Pi*d)) }},
	} {
		var track Track
		for at := int64(0); at < tc.hours*Hour; at += Minute {
			track.Add(&Row{epoch + at, Minute, Values{Memory: int64(tc.memory(float64(at) / Day))}})
		}
		if got := track.Growth(); math.Abs(float64(got-tc.want)) > 3e7 {
			t.Errorf("%s: %d bytes a day", name, got)
		}
	}
}

func TestFormatSkipsSeriesOfLaterReleases(t *testing.T) {
	var b []byte
	for _, v := range []int64{5000, 1000, 1<<9 | 1<<50, 7, 99, 0, 0, 1 << 36, 3} {
		b = binary.AppendVarint(b, v)
	}
	if got := list(Decode(b)); !slices.Equal(got, []Row{{5000, 1000, Values{Hits: 7}}, {6000, 1000, Values{Hits: 7, CPUPressure: 3}}}) {
		t.Error(got)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(appendRow(nil, &Row{}, busy(rand.New(rand.NewPCG(1, 1)), epoch, Second)))
	f.Fuzz(func(t *testing.T, b []byte) {
		var track Track
		for r := range Decode(b) {
			track.Add(r)
		}
		if !slices.Equal(list(track.Rows(0, math.MaxInt64)), list(Decode(b))) {
			t.Error("a track returns other rows than it was given")
		}
	})
}

func TestPackerFollowsItsValue(t *testing.T) {
	var p Packer
	for _, want := range []string{"a", "a", "b", "a"} {
		var got string
		if err := (Snapshot{Data: p.Pack(want)}).Unpack(&got); err != nil || got != want {
			t.Errorf("%q came back as %q: %v", want, got, err)
		}
	}
}
