package loader

import (
	"context"
	"testing"
	"time"
	"unsafe"
)

// oneValue is a cluster that answers every read at once.
type oneValue struct {
	Store
	entry []byte
}

func (s oneValue) Read(context.Context, string, time.Time, Leeway) Reply {
	return Reply{Data: s.entry, Node: "node"}
}

// BenchmarkHit is all that a typed cache adds to the request and the codec.
func BenchmarkHit(b *testing.B) {
	rt := NewRuntime(oneValue{entry: []byte("\xc1v\x00version!\x01\x00hello")}, 0, 0, nil)
	defer rt.Close()
	c, err := New(rt, Config[int64, string]{Name: "user", Remember: true, Number: func(k int64) int64 { return k },
		Decode: func(data []byte) (string, error) { return unsafe.String(&data[0], len(data)), nil }})
	if err != nil {
		b.Fatal(err)
	}
	b.ReportAllocs()
	for b.Loop() {
		if r := c.Get(context.Background(), 42); r.Value != "hello" {
			b.Fatal(r)
		}
	}
}
