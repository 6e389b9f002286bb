package node

import (
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

func TestWarmRates(t *testing.T) {
	n := alone(t, func(o *Options) { o.WarmRate = 123 })
	for _, tc := range [][3]string{{"warm-rate", "77", "77"}, {"warm-bytes", "2mb", "2097152"}, {"warm-rate", "0", "0"},
		{"warm-rate", "5000", "5000"}, {"warm-bytes", "auto", "0"}} {
		if v := run(t, n, 2, "CONFIG", "SET", tc[0], tc[1]); v.Text() != "OK" {
			t.Errorf("%v: %q", tc, v.Text())
		}
		if v := run(t, n, 2, "CONFIG", "GET", tc[0]); len(v.Elems) != 2 || v.Elems[1].Text() != tc[2] {
			t.Errorf("%v: %v", tc, v)
		}
	}
	if keys, bytes := n.transfer.Rates(); keys != 5000 || bytes != 0 {
		t.Errorf("the limits are %d keys and %d bytes", keys, bytes)
	}
	for _, bad := range []string{"-1", "x", "2147483648"} {
		if v := run(t, n, 2, "CONFIG", "SET", "warm-rate", bad); v.Kind != resp.Error {
			t.Errorf("%s: %q", bad, v.Text())
		}
	}
}
