package exec

import (
	"bytes"
	"math/bits"
	"math/rand/v2"
	"testing"
)

func TestLoopsOverBitmapsAgreeWithSingleBytes(t *testing.T) {
	random := rand.NewChaCha8([32]byte{})
	for n := range 300 {
		both := make([]byte, 2*n)
		_, _ = random.Read(both)
		a := both[:n]
		b := both[n:]

		and := bytes.Clone(a)
		or := bytes.Clone(a)
		bitAnd(and, b)
		bitOr(or, b)

		ones := 0
		for i := range n {
			ones += bits.OnesCount8(b[i])
			if and[i] != a[i]&b[i] || or[i] != a[i]|b[i] {
				t.Fatalf("byte %d of %d is wrong", i, n)
			}
		}
		if got := countBits(b, 0, int64(8*n)); got != int64(ones) {
			t.Fatalf("%d bytes: counted %d of %d", n, got, ones)
		}
	}
}
