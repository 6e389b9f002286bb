package exec

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/collection"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// addEach runs a command for each of n numbers, which are padded to a width.
func addEach(l *local, format string, n, width int) {
	for i := range n {
		l.line(strings.NewReplacer("#", fmt.Sprint(i), "@", fmt.Sprintf("%0*d", width, i)).Replace(format))
	}
}

func usageOf(t *testing.T, l *local, key string) (bytes int) {
	t.Helper()
	if _, err := fmt.Sscanf(string(l.line("MEMORY USAGE "+key)), ":%d", &bytes); err != nil {
		t.Fatalf("%s: %q", key, l.w.Buf)
	}

	return bytes
}

func TestMediumCollectionsTookManyTimesTheirBytes(t *testing.T) {
	for _, c := range []struct {
		add      string
		n, width int
		then     string
		most     int
	}{
		{"LPUSH k @", 130, 6, "LLEN k", 1000},
		{"LPUSH k @", 1000, 6, "LLEN k", 7100},
		{"LPUSH k @", 10_000, 6, "LLEN k", 90_000},
		{"LPUSH k @", 10_000, 6, "LTRIM k 0 9", 120},
		{"SADD k @", 130, 8, "SCARD k", 1300},
		{"SADD k @", 1000, 8, "SPOP k 990", 130},
		{"ZADD k # @", 1000, 8, "ZPOPMIN k 990", 160},
		{"ZADD k # @", 10_000, 8, "ZREMRANGEBYRANK k 300 -1", 23_000},
		{"HSET k # @", 3, 3000, "HINCRBY k n 1", 9100},
		{"HSET k # @", 10, 4200, "HINCRBY k n 1", 42_200},
		{"HSET k # @", 500, 60, "HLEN k", 34_000},
	} {
		l := newLocal(t, engine.Options{})
		addEach(l, c.add, c.n, c.width)
		l.line(c.then)

		if got := usageOf(t, l, "k"); got > c.most {
			t.Errorf("%+v: %d bytes", c, got)
		}
	}
}

// crowd fills the memory with strings.
func crowd(l *local) { addEach(l, "SET other# @", 5000, 8000) }

func TestARefusedCommandEvictedTheCache(t *testing.T) {
	l := newLocal(t, engine.Options{MaxBytes: 32 << 20})
	fillLarge(l)
	payload, _ := bulkAt(l.line("DUMP h"), 0)
	commands := [][][]byte{append(parseLine("RESTORE d 0"), []byte(string(payload)))}
	for _, line := range []string{
		"ZUNIONSTORE d 2 z y", "ZINTERSTORE d 2 z z", "ZDIFFSTORE d 2 z one", "ZRANGESTORE d z 0 -1", "COPY z d",
		"SUNIONSTORE d s t", "SINTERSTORE d s s", "SDIFFSTORE d s one", "SUNIONSTORE d s t s t s t s", "SUNION s t", "ZINTER 1 z",
	} {
		commands = append(commands, parseLine(line))
	}
	crowd(l)
	l.eng.SetMaxCollection(1500 << 10)

	for _, args := range commands {
		keys := l.eng.Stats().Keys
		l.w = resp.Writer{Proto: 2, Deferrable: true, Limit: 1500 << 10}
		got := string(l.do(args...))

		if lost := keys - l.eng.Stats().Keys; !strings.HasPrefix(got, "-RCTOOLARGE") || l.w.Wanted > 0 || lost > 0 {
			t.Errorf("%.20q: %.60q after booking %d bytes and evicting %d keys", args, got, l.w.Wanted, lost)
		}
	}
}

func TestAUnionIsNotRefusedForMembersThatItCountedTwice(t *testing.T) {
	l := newLocal(t, engine.Options{MaxBytes: 32 << 20, MaxCollection: 4 << 20})
	fillLarge(l)
	crowd(l)

	l.w = resp.Writer{Proto: 2, Deferrable: true}
	got := l.line("SUNIONSTORE d s" + strings.Repeat(" t s s s s s", 4))
	if l.w.Wanted == 0 {
		t.Errorf("got %q", got)
	}
}

func TestADifferenceWasRefusedForMembersThatItTakesAway(t *testing.T) {
	l := newLocal(t, engine.Options{MaxBytes: 32 << 20})
	fillLarge(l)
	crowd(l)
	l.eng.SetMaxCollection(100 << 10)

	l.w = resp.Writer{Proto: 2, Deferrable: true}
	got := l.line("SDIFFSTORE d s s none none none")
	if l.w.Wanted == 0 {
		t.Errorf("got %q", got)
	}
}

func TestAFullNodeRefusedAResultThatFits(t *testing.T) {
	for _, line := range []string{
		"SUNIONSTORE d s s", "SDIFFSTORE d s none", "ZRANGESTORE d z 0 -1", "COPY z d",
		"ZUNIONSTORE d 2 z z WEIGHTS 0.1 0 AGGREGATE MIN", // the second score is the shorter one
	} {
		l := newLocal(t, engine.Options{MaxBytes: 64 << 20, Shards: 1})
		if line[0] == 'S' {
			addEach(l, "SADD s @", 30_000, 8)
		} else {
			addEach(l, "ZADD z # @", 15_000, 8)
		}
		want := string(l.line(line))

		tx, _ := l.eng.Lock(testSlot)
		stat, _ := tx.Stat([]byte("d"))
		tx.Unlock()
		l.eng.SetMaxCollection(stat.Size * 1005 / 1000)
		weight := usageOf(t, l, "d")
		l.line("DEL d")

		if err := l.eng.SetMaxBytes(int64(weight) * 215 / 100); err != nil {
			t.Fatal(err)
		}
		addEach(l, "SET other# @", 1000, 1000)

		if got := string(l.line(line)); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}

func TestTallyIsALowerBound(t *testing.T) {
	for _, add := range []string{"HSET k # @", "SADD k @", "ZADD k # @", "RPUSH k @"} {
		for _, width := range []int{8, 40, 300, 2500} {
			l := newLocal(t, engine.Options{})
			addEach(l, add, 600_000/(width+20), width)
			weight := usageOf(t, l, "k")

			key := []byte("k")
			tx, _ := l.eng.Lock(testSlot)
			stat, _ := tx.Stat(key)
			tally := collection.Tally{Kind: collection.Kind(stat.Type), Scale: l.eng}
			Elements(tx, key, func(e *collection.Element) bool {
				tally.Add(e)
				return true
			})
			tx.Unlock()

			size, heavy := tally.Least()
			if size > stat.Size || size < stat.Size*98/100 || heavy > weight || heavy < weight*60/100 {
				t.Errorf("%s of %d bytes: size %d, estimated %d; weight %d, estimated %d", add, width, stat.Size, size, weight, heavy)
			}
		}
	}
}

func TestAFullNodeKeepsACollectionThatItCannotWriteAnew(t *testing.T) {
	l := newLocal(t, engine.Options{MaxBytes: 4 << 20, MaxValue: 8 << 10, Policy: "noeviction"})
	addEach(l, "ZADD z # @", 10_000, 8)
	addEach(l, "SET other# @", 500, 8000)
	if err := l.eng.SetMaxBytes(1 << 20); err != nil {
		t.Fatal(err)
	}

	story(t, l, `
		ZREMRANGEBYRANK z 300 -1 => :9700
		ZRANK z 00000299 => :299
		ZREMRANGEBYRANK z 0 249 => :250
		ZRANGE z 0 1 => *2 "00000250" "00000251"
		ZCARD z => :50`)
}
