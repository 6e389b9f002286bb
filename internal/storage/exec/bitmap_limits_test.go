package exec

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// The two engines differ only in max-value, so one has pages where the other has none.
func TestCommandsCannotTellAPagedStringFromAnother(t *testing.T) {
	const bits = 8 * 9000
	paged := newLocal(t, engine.Options{MaxValue: 1024})
	flat := newLocal(t, engine.Options{})
	random := rand.New(rand.NewPCG(3, 1))

	forms := []string{
		"SETBIT k n 1", "SETBIT k n 1", "SETBIT k n 0", "BITFIELD k SET i64 n -3 INCRBY u13 n n GET u8 n", "SETRANGE k 1 n",
		"GETBIT k n", "BITCOUNT k n n BIT", "BITPOS k 1 n -1 BIT", "BITPOS k 0", "GETRANGE k 1000 n", "STRLEN k",
		"BITOP AND k k k", "BITOP OR k k k k", "BITOP XOR k k k", "BITOP NOT k k", "COPY k k REPLACE", "RENAME k k",
		"GET k", "MGET k k", "GETEX k EX 100", "GETSET k v", "GETDEL k", "SET k abcd GET", "DIGEST k", "DUMP k", "INCR k",
		"EXPIRE k 50", "PERSIST k", "TTL k", "TYPE k", "OBJECT ENCODING k", "HGET k f", "SCARD k", "LPUSHX k v", "ZUNION 1 k",
	}
	for range 5000 {
		words := strings.Fields(forms[random.IntN(len(forms))])
		for i, word := range words {
			switch word {
			case "k":
				words[i] = fmt.Sprint("k", random.IntN(3))
			case "n":
				words[i] = fmt.Sprint(random.IntN(bits))
			}
		}

		line := strings.Join(words, " ")
		if got, want := paged.line(line), flat.line(line); !bytes.Equal(got, want) {
			t.Fatalf("%s: got %.80q, want %.80q", line, got, want)
		}
	}
}

func TestABitmapGrowsToMaxCollection(t *testing.T) {
	l := newLocal(t, engine.Options{MaxCollection: 1 << 20})
	expect(t, l, "SETBIT k 8388607 1", ":0")
	expect(t, l, "SETRANGE k 1000000 a", ":1048576")

	_, payload, _ := bytes.Cut(l.line("DUMP k"), []byte("\r\n"))
	l.do([]byte("RESTORE"), []byte("copy"), []byte("0"), slices.Clone(payload[:len(payload)-2]))
	expect(t, l, "BITCOUNT copy", ":4")

	l.w.Limit = 512 << 10
	for line, advice := range map[string]string{
		"SETBIT k 8388608 1":          "max-collection",
		"BITFIELD k SET u8 8388601 1": "max-collection",
		"APPEND k a":                  "max-value",
		"SETRANGE other 300000 a":     "max-value",
		"GET k":                       "GETRANGE",
		"GETDEL k":                    "GETRANGE",
	} {
		if got := string(l.line(line)); !strings.HasPrefix(got, "-RCTOOLARGE") || !strings.Contains(got, advice) {
			t.Errorf("%s: %.200q does not name %s", line, got, advice)
		}
	}
	expect(t, l, "STRLEN k", ":1048576")
}

func TestMaxCollectionDoesNotBoundAStringWithinMaxValue(t *testing.T) {
	l := newLocal(t, engine.Options{MaxValue: 1 << 20, MaxCollection: 400_000})
	expect(t, l, "SETRANGE k 300000 a", ":300001")
	expect(t, l, "SETRANGE k 500000 a", ":500001")
	expect(t, l, "BITCOUNT k", ":6")
}

// editKinds is an engine.Auditor that notes what it hears, and how many bytes it is shown.
type editKinds struct {
	engine.Auditor
	kinds []engine.EditKind
	bytes int
}

func (a *editKinds) Edited(e *engine.Edit) {
	a.kinds = append(a.kinds, e.Kind)
	a.bytes += len(e.Old) + len(e.New)
}

func TestALinkHearsOfABitWithoutAllocatingTheWholeString(t *testing.T) {
	for _, size := range []int{20_000, 125_000, 2 << 20} {
		l := newLocal(t, engine.Options{})
		l.line(fmt.Sprint("SETBIT k ", 8*size, " 1"))

		var heard editKinds
		l.eng.Audit(&heard)
		l.line("SETBIT k 7 1")
		l.line("SETBIT k 7 1")
		if !slices.Equal(heard.kinds, []engine.EditKind{engine.EditDelete, engine.EditWrite}) || heard.bytes > 0 {
			t.Errorf("%d bytes: heard %v with %d bytes", size, heard.kinds, heard.bytes)
		}

		args := bytes.Fields([]byte("BITFIELD k INCRBY u8 800 1"))
		if n := testing.AllocsPerRun(100, func() { l.do(args...) }); n > 0 {
			t.Errorf("%d bytes: BITFIELD allocates %v times", size, n)
		}
	}
}

func TestLoopsOverWordsAgreeWithSingleBytes(t *testing.T) {
	random := rand.NewChaCha8([32]byte{})
	for size := range 140 {
		a := make([]byte, size)
		b := make([]byte, size)
		_, _ = random.Read(a)
		_, _ = random.Read(b)

		and := slices.Clone(a)
		or := slices.Clone(a)
		bitAnd(and, b)
		bitOr(or, b)

		ones := countBits(a, 0, 8*int64(size))
		for i := range a {
			ones -= countBits(a[i:], 0, 8)
			if and[i] != a[i]&b[i] || or[i] != a[i]|b[i] {
				t.Fatalf("byte %d of %d differs", i, size)
			}
		}
		if ones != 0 {
			t.Errorf("the count of %d bytes is off by %d", size, ones)
		}
	}
}
