package exec

import (
	"bytes"
	"fmt"
	"math"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/invariant"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/testkit/racetest"
)

const (
	largeMembers = 3000
	// mostGarbage is less than any of the collections, and enough for a journal to grow.
	mostGarbage = 1500 << 10
)

func largeMember(i int) string { return fmt.Sprintf("%0600d", i) }

// fillLarge makes collections of about 2 MB. Half of the members of s are in t, and of z in y.
func fillLarge(l *local) {
	for i := range largeMembers {
		m, other := largeMember(i), largeMember(i+largeMembers/2)
		for _, line := range []string{"HSET h %[1]d %[2]s", "SADD s %[2]s", "SADD t %[3]s", "ZADD z %[1]d.5 %[2]s", "ZADD y -%[1]d %[3]s", "RPUSH l %[2]s"} {
			l.line(fmt.Sprintf(line, i, m, other))
		}
	}
	l.line("SADD one " + largeMember(1))
}

// largeCommands each need more than a MiB. The replies of those with a question mark are random.
var largeCommands = []string{
	"HGETALL h", "HVALS h", "HMGET h" + strings.Repeat(" 7", 3000), "HGETEX h FIELDS 3000" + strings.Repeat(" 7", 3000), "?HSCAN h 0 COUNT 100000",
	"SMEMBERS s", "SUNION s t one s", "SINTER s s", "SDIFF s one", "SDIFF s one one one one one", "SDIFF s one none none none none",
	"SUNIONSTORE d s t", "SMEMBERS d", "SINTERSTORE d d s", "SDIFFSTORE d d one", "?DUMP d", "?DUMP h", "DUMP z",
	"ZUNION 3 z y s WEIGHTS 1 2 3 WITHSCORES", "ZINTER 2 z s", "ZDIFF 5 z one one one one WITHSCORES", "ZRANGE z 0 -1 WITHSCORES",
	"ZUNIONSTORE e 2 z y", "ZRANGE e 0 2000", "ZRANGESTORE e e 100 -1", "ZPOPMAX e 2000", "ZMPOP 2 none e MIN COUNT 2000",
	"LRANGE l 0 -1", "COPY l k", "RPOP k 2000", "?SRANDMEMBER one -3000", "?SRANDMEMBER s -4000", "?HRANDFIELD h 2500 WITHVALUES", "?SPOP d 2500", "SCARD d",
}

// allocated returns how many bytes a function takes from the heap, in builds where that means something.
func allocated(f func()) int {
	if invariant.Enabled || racetest.Enabled {
		f()
		return 0
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // with both, pools keep what they are given
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}

// sortedLines hides the order of a hash or set, which differs from one engine to the next.
func sortedLines(line string, reply []byte) [][]byte {
	lines := bytes.Split(reply, []byte("\r\n"))
	if line[0] == 'H' || line[0] == 'S' {
		slices.SortFunc(lines, bytes.Compare)
	}
	return lines
}

func TestLargeCommandsOnCollectionsTookMemoryWithoutAsking(t *testing.T) {
	plain, asking := newLocal(t, engine.Options{}), newLocal(t, engine.Options{})
	fillLarge(plain)
	fillLarge(asking)
	for _, line := range largeCommands {
		line, random := strings.CutPrefix(line, "?")
		args := parseLine(line)
		plain.w.Buf = nil
		want := plain.do(args...)
		asking.w = resp.Writer{Proto: 2, Deferrable: true}
		got := asking.do(args...)
		if extents[command.Lookup(args[0]).ID] != 0 {
			wanted := int(asking.w.Wanted)
			if wanted == 0 || len(got) > 0 || wanted > 4*max(len(want), 2<<20) {
				t.Fatalf("%.40s: asks for %d bytes and answers with %d, want %d", line, wanted, len(got), len(want))
			}
			asking.w = resp.Writer{Proto: 2, Buf: make([]byte, 0, wanted+headerBytes)}
			if n := allocated(func() { got = asking.do(args...) }); n > mostGarbage {
				t.Errorf("%.40s: takes %d bytes beside the %d that it has asked for", line, n, wanted)
			}
		}
		if want[0] == '-' || got[0] != want[0] || !random && !slices.EqualFunc(sortedLines(line, got), sortedLines(line, want), bytes.Equal) {
			t.Errorf("%.40s: got %d bytes %.40q, want %d bytes %.40q", line, len(got), got, len(want), want)
		}
	}
	if got, want := asking.eng.Stats().Hits, plain.eng.Stats().Hits; got != want {
		t.Errorf("%d hits, want %d", got, want)
	}
}

func TestASecondDrawOutgrewTheRoomOfTheFirst(t *testing.T) {
	l := newLocal(t, engine.Options{})
	fillLarge(l)
	for i := range 2 * largeMembers {
		l.line("SADD almost " + largeMember(i))
	}
	l.line("SADD almost longer" + largeMember(0))
	for _, line := range []string{
		"HRANDFIELD h 2500 WITHVALUES", "HRANDFIELD h -2500 WITHVALUES", "ZRANDMEMBER z 2500 WITHSCORES", "ZRANDMEMBER z -2500 WITHSCORES",
		"SRANDMEMBER almost 2500", "SRANDMEMBER almost -2500",
	} {
		for _, proto := range []int{2, 3} {
			leastRoom, longestReply := math.MaxInt, 0
			for range 20 {
				l.w = resp.Writer{Proto: proto, Deferrable: true}
				l.do(parseLine(line)...)
				leastRoom = min(leastRoom, int(l.w.Wanted))
				l.w = resp.Writer{Proto: proto, Buf: l.w.Buf[:0]}
				longestReply = max(longestReply, len(l.do(parseLine(line)...)))
			}
			if leastRoom < longestReply || leastRoom > longestReply*5/4 {
				t.Errorf("%s in RESP%d: asks for %d bytes, and answers with %d", line, proto, leastRoom, longestReply)
			}
		}
	}
}

func TestRepliesBelowAMiBAreNotDeferred(t *testing.T) {
	l := newLocal(t, engine.Options{})
	fillLarge(l)
	l.line("ZRANGESTORE few z 0 299")
	for _, line := range []string{"LRANGE l 0 1000", "ZUNION 2 few one WITHSCORES", "SINTER s t", "HMGET h" + strings.Repeat(" 7", 1000)} {
		l.w = resp.Writer{Proto: 2}
		want := l.line(line)
		l.w = resp.Writer{Proto: 2, Deferrable: true}
		got := l.line(line)
		l.w = resp.Writer{Proto: 2, Deferrable: true}
		l.line("HMGET h" + strings.Repeat(" 8", 1500)) // it uses the same buffers
		if !bytes.Equal(got, want) {
			t.Errorf("%.40s: got %d bytes %.40q, want %d bytes %.40q", line, len(got), got, len(want), want)
		}
	}
}

type lines []string

func (q lines) Len() int         { return len(q) }
func (q lines) DB(int) engine.DB { return 0 }

func (q lines) Command(i int) (*command.Command, [][]byte) {
	args := parseLine(strings.TrimPrefix(q[i], "?"))
	return command.Lookup(args[0]), args
}

func TestTransactionsReservedNoRoomForCollections(t *testing.T) {
	l := newLocal(t, engine.Options{})
	fillLarge(l)
	wanted := func(q lines) int {
		tx, _ := l.eng.Lock(testSlot)
		defer tx.Unlock()
		w := resp.Writer{Proto: 2, Deferrable: true}
		ReserveReply(l.eng, tx, q, &w)
		return int(w.Wanted)
	}
	small := lines{"HGET h 1", "HMGET h 1 2 3 4 5 6", "ZRANGE z 0 9", "ZADD z 1 a", "LPOP l", "RPOP l 10", "LMOVE l l LEFT RIGHT", "SPOP s", "SINTERSTORE d s one",
		"HGETDEL h FIELDS 1 1", "ZPOPMIN z", "LMPOP 1 l LEFT", "SRANDMEMBER s -5", "SRANDMEMBER s", "ZUNION 0 z", "LPOS l x", "DUMP one"}
	before := l.eng.Stats()
	if n := wanted(small); n != 0 {
		t.Errorf("small replies ask for %d bytes", n)
	}
	wanted(largeCommands)
	if after := l.eng.Stats(); after.Hits != before.Hits || after.Sets != before.Sets || after.Keys != before.Keys {
		t.Errorf("measuring had an effect: %+v, was %+v", after, before)
	}
	for _, q := range []lines{
		slices.Repeat(lines{"LMOVE l l LEFT RIGHT"}, 2000),
		{"SMEMBERS s", "HGETALL h", "DUMP z"},
		{"SUNIONSTORE u s t", "SMEMBERS u", "DEL u"},
		{"COPY l new", "RENAME new newer", "LRANGE newer 0 -1"},
		{"SADD fresh " + largeMember(0), "SRANDMEMBER fresh -2000"},
	} {
		n, size := wanted(q), 0
		for _, line := range q {
			size += len(l.line(line))
		}
		if n < size || n > 4*size {
			t.Errorf("%.40q asks for %d bytes, and answers with %d", q[:2], n, size)
		}
	}
}

func TestRemovingManyElementsKeptThemAllOnTheHeap(t *testing.T) {
	l := newLocal(t, engine.Options{})
	const n = 30_000
	members, items := parseLine("SADD s"), parseLine("RPUSH l")
	for i := range n {
		members, items = append(members, fmt.Append(nil, i)), append(items, fmt.Append(nil, i%3))
	}
	taken := allocated(func() { l.do(members...) })
	l.do(items...)
	members[0] = []byte("SREM")
	taken += allocated(func() { l.do(members[:2+n/2]...) })
	if taken > 2*mostGarbage {
		t.Errorf("it takes %d bytes", taken)
	}
	story(t, l, `
		SCARD s => :15000
		LREM l 2500 0 => :2500
		LPOS l 0 => :5000
		LREM l -2048 1 => :2048
		LPOS l 1 RANK -1 => :21354
		LREM l 0 2 => :10000
		LLEN l => :15452`)
}
