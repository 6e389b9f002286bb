package exec

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/invariant"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/collection"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/testkit/racetest"
)

// story runs lines of "command => reply", with the reply on one line. "wait N" lets N ms pass.
func story(t *testing.T, l *local, lines string) {
	t.Helper()
	for line := range strings.Lines(strings.TrimSpace(lines)) {
		line, want, _ := strings.Cut(strings.TrimSpace(line), " => ")
		if ms, err := strconv.ParseInt(strings.TrimPrefix(line, "wait "), 10, 64); err == nil {
			l.now += ms
		} else if got := strings.Join(strings.Fields(renderRaw(t, l.line(line))), " "); got != want {
			t.Errorf("%.80s\ngot  %.200s\nwant %s", line, got, want)
		}
	}
}

// fill gives the keys h, s, z and l n elements each.
func fill(l *local, n int) {
	for i := range n {
		for _, format := range []string{"HSET h f%d value", "SADD s m%d", "ZADD z %[1]d m%[1]d", "RPUSH l m%d"} {
			l.line(fmt.Sprintf(format, i))
		}
	}
}

func TestFieldsExpire(t *testing.T) {
	for _, others := range []int{1, 1000} {
		l := newLocal(t, engine.Options{})
		fill(l, others)
		story(t, l, fmt.Sprintf(`
			HSET h a 1 b 2 c 3 d 4 => :4
			HEXPIRE h 10 FIELDS 4 a b c none => *4 :1 :1 :1 :-2
			HEXPIRE h 20 NX FIELDS 2 a d => *2 :0 :1
			HEXPIRE h 5 GT FIELDS 2 a f0 => *2 :0 :0
			HPEXPIRE h 5500 LT FIELDS 1 a => *1 :1
			HTTL h FIELDS 4 a d f0 none => *4 :6 :20 :-1 :-2
			HINCRBY h a 1 => :2
			HSET h b new => :0
			HPERSIST h FIELDS 3 b c none => *3 :-1 :1 :-2
			wait 5500
			HPTTL h FIELDS 1 a => *1 :0
			wait 1
			HMGET h a b c d => *4 nil "new" "3" "4"
			HEXISTS h a => :0
			HLEN h => :%d
			HSCAN h 0 MATCH a COUNT 9999 NOVALUES => *2 "0" *0
			HSETNX h a again => :1
			HTTL h FIELDS 1 a => *1 :-1
			HSETEX h FXX KEEPTTL FIELDS 1 d 5 => :1
			HSETEX h FNX EX 1 FIELDS 2 e 1 d 6 => :0
			HGETEX h FIELDS 1 d => *1 "5"
			HTTL h FIELDS 1 d => *1 :15
			HGETEX h PXAT 1 FIELDS 2 d d => *2 "5" nil
			HGETDEL h FIELDS 2 c none => *2 "3" nil
			HEXPIRE h 0 FIELDS 1 b => *1 :2
			HEXPIRE h -1 FIELDS 1 a => -ERR invalid expire time, must be >= 0
			HEXPIRE h 99999999999999 FIELDS 1 a => -ERR invalid expire time in 'hexpire' command
			HTTL h FIELDS 2 a => -%s`, others+3, errFieldsMismatch))
	}
}

func TestAHashWhoseFieldsHaveAllExpiredIsNew(t *testing.T) {
	story(t, newLocal(t, engine.Options{}), `
		HSETEX h EX 1 FIELDS 2 a 1 b 2 => :1
		EXPIRE h 100 => :1
		wait 1001
		HGETALL h => *0
		HRANDFIELD h => nil
		HSET h c 3 => :1
		TTL h => :-1
		HGETALL h => *2 "c" "3"`)
}

func TestDrawsAboveTheOutputLimitTakeNoMemory(t *testing.T) {
	l := newLocal(t, engine.Options{})
	expect(t, l, "SADD s "+strings.Repeat("v", 1000), ":1")
	l.w.Limit = 1 << 20
	if got := string(l.line("SRANDMEMBER s -100000")); !strings.HasPrefix(got, "-RCTOOLARGE the reply") || cap(l.w.Buf) > l.w.Limit/8 {
		t.Errorf("%.40q in a buffer of %d bytes", got, cap(l.w.Buf))
	}
}

func TestLimitsOfCollections(t *testing.T) {
	l := newLocal(t, engine.Options{MaxValue: 1 << 10, MaxKey: 5, MaxCollection: 64 << 10})
	long, fits := strings.Repeat("v", 1025), strings.Repeat("v", 1000)
	fill(l, 2)
	for _, line := range []string{"HSET h a 1 b ", "HSETNX h a ", "HSETEX h FIELDS 1 a ", "SADD s a ", "ZADD z 1 a 2 ", "RPUSH l a ", "LSET l 0 ", "LINSERT l AFTER m0 "} {
		expect(t, l, line+long, "-RCTOOLARGE value is 1025 bytes, limit 1024; "+hintValue)
	}
	expect(t, l, "SADD sixsix a", "-RCTOOLARGE key is 6 bytes, limit 5; use a shorter key")
	story(t, l, "HLEN h => :2\nSCARD s => :2\nZCARD z => :2\nLLEN l => :2\nSRANDMEMBER s -2000000 => -"+errDraws)
	n := 2
	for l.line("RPUSH l " + fits + " " + fits)[0] == ':' {
		n += 2
	}
	if got := string(l.w.Buf); !strings.HasPrefix(got, "-RCTOOLARGE ") || !strings.HasSuffix(got, "limit 65536; split it or raise max-collection\r\n") || n < 60 {
		t.Errorf("after %d elements: %s", n, got)
	}
	expect(t, l, "LLEN l", fmt.Sprint(":", n))
	l.w.Limit = 10 << 10
	for _, line := range []string{"LRANGE l 0 -1", "LPOP l 50", "SRANDMEMBER s -100000"} {
		if got := string(l.line(line)); !strings.HasPrefix(got, "-RCTOOLARGE the reply") {
			t.Errorf("%s: %.40q", line, got)
		}
	}
	expect(t, l, "LLEN l", fmt.Sprint(":", n))
}

func TestAFullNodeRefusesWholeCommandsAndStillRemoves(t *testing.T) {
	l := newLocal(t, engine.Options{MaxBytes: 4 << 20, MaxValue: 1 << 10, Policy: "noeviction"})
	fill(l, 2000)
	l.line("SADD small a b c")
	for i := 0; l.line(fmt.Sprintf("SET k%d %0100d", i, i))[0] == '+'; i++ {
	}
	var many strings.Builder
	for i := range 5000 {
		fmt.Fprintf(&many, " %d %040d", i, i)
	}
	for _, line := range []string{"HSET h", "SADD s", "SADD small", "ZADD z", "LPUSH l"} {
		expect(t, l, line+many.String(), "-"+errNoMemory)
	}
	story(t, l, "HLEN h => :2000\nSCARD s => :2000\nZCARD z => :2000\nLLEN l => :2000\nSREM small a 1 => :1\nSCARD small => :2")
	for _, i := range rand.Perm(2000) {
		story(t, l, fmt.Sprintf("HDEL h f%d => :1\nSREM s m%[1]d => :1\nZREM z m%[1]d => :1\nLREM l 1 m%[1]d => :1", i))
	}
	expect(t, l, "EXISTS h s z l", ":0")
}

func TestPopsTakeEachMemberOnce(t *testing.T) {
	l := newLocal(t, engine.Options{})
	fill(l, 1000)
	seen := map[string]int{}
	for i := 0; string(l.line("EXISTS s")) == ":1\r\n"; i++ {
		for word := range strings.FieldsSeq(string(l.line([]string{"SPOP s", "SPOP s 3", "SPOP s 200"}[i%3]))) {
			if word[0] == 'm' {
				seen[word]++
			}
		}
	}
	for i := range 1000 {
		if n := seen[fmt.Sprint("m", i)]; n != 1 {
			t.Fatalf("m%d was popped %d times", i, n)
		}
	}
}

func TestMemcachedSeesNoCollection(t *testing.T) {
	l := newLocal(t, engine.Options{})
	fill(l, 1)
	tx, _ := l.eng.Lock(testSlot)
	defer tx.Unlock()
	var w resp.Writer
	Run(&Call{Cmd: command.ByID(command.RingMeta), Args: parseLine(`RING META h mg "" v`), Tx: tx, W: &w, Eng: l.eng})
	if got := string(w.Buf); got != "$4\r\nEN\r\n\r\n" {
		t.Errorf("%q", got)
	}
}

func TestElementsAndBuildCopyACollection(t *testing.T) {
	l := newLocal(t, engine.Options{})
	fill(l, 600)
	l.line("HEXPIRE h 100 FIELDS 1 f7")
	tx, _ := l.eng.Lock(testSlot)
	c := Call{Tx: tx, W: &l.w, Eng: l.eng}
	for _, key := range []string{"h", "s", "z", "l"} {
		var all []collection.Element
		typ, n := c.elements([]byte(key), func(e *collection.Element) bool {
			all = append(all, collection.Element{Member: []byte(string(e.Member)), Value: []byte(string(e.Value)), Score: e.Score, Deadline: e.Deadline})
			return true
		})
		built := c.fill(c.workspace().blank(c.Tx, []byte(key+"2"), typ, l.now+5000), 0, func(yield func(*collection.Element) bool) {
			for i := 0; i < len(all) && yield(&all[i]); i++ {
			}
		})
		if copied := Length(tx, []byte(key+"2")); !built || n != 600 || copied != n {
			t.Errorf("%s: %d elements, %d in the copy", key, n, copied)
		}
	}
	tx.Unlock()
	story(t, l, "HTTL h2 FIELDS 1 f7 => *1 :100\nZSCORE z2 m9 => \"9\"\nLINDEX l2 -1 => \"m599\"\nTTL s2 => :5")
}

func TestScoresArePrintedAsByRedis(t *testing.T) {
	for f, want := range map[float64]string{
		0.1: "0.1", -2.5: "-2.5", 1e-7: "1e-7", 1e-6: "0.000001", 1234.56789012345: "1234.56789012345", 12345.6789012345: "1.23456789012345e+4",
		1 << 62: "4611686018427387904", 9e18: "9e+18", 123456789012345678901: "123456789012345680000", math.Inf(-1): "-inf",
	} {
		if got := string(appendScore(nil, f)); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func FuzzScoresComeBack(f *testing.F) {
	for _, seed := range []string{"1.5", "-0x1f", "1e-400", "inf", "12345.6789012345"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if score, _, ok := parseDouble(text); ok {
			if back, inRange, ok := parseDouble(appendScore(nil, score)); !ok || !inRange || back != score {
				t.Errorf("%q is %v, and comes back as %v", text, score, back)
			}
		}
	})
}

func TestCommandsOnElementsAllocateNothing(t *testing.T) {
	for _, size := range []int{10, 2000} {
		l := newLocal(t, engine.Options{})
		fill(l, size)
		for _, lines := range []string{"HGET h f1", "HMGET h f1 none", "HSET h f1 other", "HINCRBY h n 1", "HSET h new 1;HDEL h new", "HGETALL h",
			"SISMEMBER s m1", "SADD s new;SREM s new", "SRANDMEMBER s", "ZADD z 3.5 m1;ZINCRBY z 4 m1", "ZSCORE z m1", "ZRANK z m1",
			"ZRANGE z 2 8 WITHSCORES", "ZREVRANGEBYSCORE z 8 (2", "LPUSH l a;RPOP l", "LRANGE l 0 5"} {
			var commands [][][]byte
			for line := range strings.SplitSeq(lines, ";") {
				commands = append(commands, parseLine(line))
			}
			n := testing.AllocsPerRun(100, func() {
				for _, args := range commands {
					l.do(args...)
				}
			})
			if n != 0 && !invariant.Enabled && !racetest.Enabled {
				t.Errorf("%s with %d elements: %v allocations", lines, size, n)
			}
		}
	}
}
