package exec

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// A value of several chunks can be put together only on the heap, so allocations show every copy of it.
func TestOneBitDoesNotCostTheWholeString(t *testing.T) {
	const size = 2 << 20
	l := newLocal(t, engine.Options{MaxValue: 2 * size})
	l.do([]byte("SETEX"), []byte("k"), []byte("100"), make([]byte, size))
	l.do([]byte("SET"), []byte("unedited"), make([]byte, size))
	l.line("APPEND k x") // gives it room to grow

	for _, line := range []string{
		"TTL k", "PEXPIRETIME k", "EXPIRE k 200 GT", "STRLEN k", "TYPE k", "OBJECT ENCODING k", "MEMORY USAGE k",
		"PERSIST k", "EXPIRE k 100", "EXPIRE unedited 100", "PERSIST unedited", "GETBIT unedited 9000000",
		"GETBIT k 9000000", "GETRANGE k -9 -1", "BITCOUNT k", "BITPOS k 1", "BITFIELD_RO k GET u8 9000000",
		"SETBIT k 9000000 1", "SETRANGE k 1000000 abc", "SETRANGE k 2100000 abc", "APPEND k abc",
		"BITFIELD k INCRBY u8 0 1 SET i64 9000001 5", "SET k v NX", "DELEX k",
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		reply := l.line(line)
		runtime.ReadMemStats(&after)

		if bytes := after.TotalAlloc - before.TotalAlloc; bytes > size/2 || reply[0] == '-' {
			t.Errorf("%s allocates %d bytes and answers %q", line, bytes, reply)
		}
	}
}

// Under a small limit a chunk has 32 KiB, so the field crosses the ends of runs on its way.
func TestBitsAcrossThePiecesOfAString(t *testing.T) {
	const bits = 8 * 40_000
	l := newLocal(t, engine.Options{MaxBytes: 256 << 10, Shards: 8})
	l.do([]byte("SET"), []byte("k"), make([]byte, bits/8))

	for at := 100; at < bits-100; at += 53 {
		l.line(fmt.Sprint("BITFIELD k SET i64 ", at, " -1"))
		expect(t, l, fmt.Sprintf("BITCOUNT k %d %d BIT", at-70, at+60), ":61")
		expect(t, l, fmt.Sprintf("BITPOS k 0 %d -1 BIT", at), fmt.Sprint(":", at+64))
		if got := l.line(fmt.Sprint("BITFIELD k SET i64 ", at, " 0")); string(got) != "*1\r\n:-1\r\n" {
			t.Fatalf("the field at %d is %q", at, got)
		}
	}
}
