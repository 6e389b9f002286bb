package fieldttl

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

type bench struct {
	*Timer
	t      *testing.T
	told   exec.FieldTimer // what commands tell; nil is like entries that arrive
	frozen atomic.Bool
}

func run(t *testing.T, limit int, test func(b *bench)) {
	synctest.Test(t, func(t *testing.T) {
		eng, err := engine.New(engine.Options{Seed: 1, MaxBytes: 32 << 20, NoBackground: true, Now: func() int64 { return time.Now().UnixMilli() }})
		if err != nil {
			t.Fatal(err)
		}
		defer eng.Close()
		for slot := range uint16(engine.Slots) {
			eng.SetServing(slot, true)
		}
		b := &bench{t: t}
		b.Timer = New(eng, b.frozen.Load, func() bool { return false })
		b.limit, b.told = limit, b.Timer
		ctx, cancel := context.WithCancel(t.Context())
		defer synctest.Wait()
		defer cancel()
		go b.Run(ctx)
		test(b)
	})
}

// do runs a command in database 3.
func (b *bench) do(format string, values ...any) {
	var args [][]byte
	for word := range strings.FieldsSeq(fmt.Sprintf(format, values...)) {
		args = append(args, []byte(word))
	}
	tx, _ := b.eng.Lock(ring.Slot(args[1]))
	defer tx.Unlock()
	var w resp.Writer
	exec.Run(&exec.Call{Cmd: command.Lookup(args[0]), Args: args, Tx: tx, DB: 3, W: &w, Eng: b.eng, Fields: b.told})
	if w.Buf[0] == '-' {
		b.t.Errorf("%s: %s", args, w.Buf)
	}
}

func (b *bench) after(d time.Duration, keys int64) {
	b.t.Helper()
	await.Sleep(b.t.Context(), d)
	if got := b.eng.Keyspace(nil).In(3).Len(); got != keys {
		b.t.Errorf("%d keys, want %d", got, keys)
	}
}

func (b *bench) bytes(key string) int64 {
	tx, _ := b.eng.Lock(ring.SlotString(key))
	defer tx.Unlock()
	tx.Select(3)
	it, _ := tx.Peek([]byte(key))
	return int64(it.Size)
}

func TestFieldsLeaveWithoutBeingTouched(t *testing.T) {
	run(t, maxBytes, func(b *bench) {
		b.do("HSETEX {h}old EX 10 FIELDS 1 a 1")
		b.do("RENAME {h}old {h}new")
		b.do("HSET large stays 1")
		for i := range 5000 {
			b.do("HSETEX large EX %d FIELDS 1 field:%d value", 20+i%2, i)
		}
		before := b.bytes("large")
		b.after(9*time.Second, 2)
		b.after(2*time.Second, 1)
		b.after(11*time.Second, 1)
		if now := b.bytes("large"); now > before/100 {
			t.Errorf("the hash has %d of its %d bytes", now, before)
		}
	})
}

func TestHashesThatArrivedAreFoundByASurvey(t *testing.T) {
	run(t, maxBytes, func(b *bench) {
		b.told = nil
		for i := range 1000 {
			b.do("HSETEX h%d EX %d FIELDS 1 a 1", i, 1+i%2*60)
		}
		b.Survey()
		b.after(10*time.Second, 500)
		b.after(time.Minute, 0)
	})
}

func TestAFullScheduleOnlyDelays(t *testing.T) {
	run(t, 10*hashBytes, func(b *bench) {
		for i := range 300 {
			b.do("HSETEX h%d EX %d FIELDS 1 a 1", i, 300-i)
		}
		b.after(310*time.Second, 0)
	})
}

func TestNothingChangesWhileFrozen(t *testing.T) {
	run(t, maxBytes, func(b *bench) {
		b.do("HSETEX h EX 1 FIELDS 1 a 1")
		b.frozen.Store(true)
		b.after(time.Minute, 1)
		b.frozen.Store(false)
		b.after(2*time.Second, 0)
	})
}
