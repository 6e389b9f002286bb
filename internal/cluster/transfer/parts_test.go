package transfer

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// largePages is the number of pages of the collection of these tests: about eight parts.
const largePages = 2000

var largeKey = []byte("large")

func pageNumbered(n uint32) []byte { return bytes.Repeat([]byte{byte(n), byte(n >> 8)}, 500) }

func (p *pair) setLarge() {
	p.tb.Helper()
	tx := p.giver.eng.LockAny(p.slot)
	defer tx.Unlock()
	pages := tx.Create(largeKey, engine.TypeSet, tx.Now()+3_600_000)
	var err error
	for n := range uint32(largePages) {
		err = errors.Join(err, pages.Put(n, pageNumbered(n)))
	}
	if err = errors.Join(err, pages.Commit()); err != nil {
		p.tb.Fatal(err)
	}
}

// hasLarge fails if the collection is there in part.
func (p *pair) hasLarge(t *Transfer) bool {
	tx := t.eng.LockAny(p.slot)
	defer tx.Unlock()
	it, pages, found := tx.OpenToWrite(largeKey)
	for n := uint32(0); found && n < largePages; n++ {
		if !it.Paged || it.Type != engine.TypeSet || it.Deadline == 0 || !bytes.Equal(pages.Page(n), pageNumbered(n)) {
			p.tb.Errorf("page %d of %+v is wrong", n, it)
			break
		}
	}
	return found
}

// beforePart calls fn before each RC.PART, which it counts from 1. An error fails the call.
func (p *pair) beforePart(fn func(n int) error) {
	n := 0
	p.taker.o.Send = func(_ context.Context, _ handoff.Peer, _ bool, args [][]byte, _ *resp.Space) (resp.Value, error) {
		if string(args[0]) == "RC.PART" {
			n++
			if err := fn(n); err != nil {
				return resp.Value{}, err
			}
		}
		if p.fail != nil {
			return resp.Value{}, p.fail
		}
		return p.serve(p.to.Peer, args), nil
	}
}

func TestALargeCollectionAppearsWithItsLastPart(t *testing.T) {
	for _, lend := range []bool{false, true} {
		within(t, func(t *testing.T, p *pair) {
			p.setLarge()
			p.lend = lend
			parts := 0
			p.beforePart(func(n int) error {
				parts = n
				if p.hasLarge(p.taker) || !p.hasLarge(p.giver) {
					t.Errorf("before part %d it has moved already", n)
				}
				return nil
			})
			p.begin()
			p.taker.SetPaused(false)
			pass(time.Second)
			if !p.hasLarge(p.taker) || !p.hasLarge(p.giver) || parts != 7 || p.taker.Open() {
				t.Errorf("lent %v: %d parts; taken %v, kept %v", lend, parts, p.hasLarge(p.taker), p.hasLarge(p.giver))
			}
		})
	}
}

func TestAMoveGoesOnAfterALostPart(t *testing.T) {
	within(t, func(t *testing.T, p *pair) {
		p.setLarge()
		parts := 0
		p.beforePart(func(n int) error {
			parts = n
			if n%3 == 0 {
				return context.DeadlineExceeded
			}
			return nil
		})
		p.begin()
		p.taker.SetPaused(false)
		pass(time.Second)
		if !p.hasLarge(p.taker) || parts != 10 {
			t.Errorf("taken %v after %d calls, want 7 and 3 that fail", p.hasLarge(p.taker), parts)
		}
	})
}

func TestARequestFetchesAllParts(t *testing.T) {
	within(t, func(t *testing.T, p *pair) {
		p.setLarge()
		p.beforePart(func(int) error { return nil })
		p.begin()
		p.taker.Pull(p.taker.Window(p.slot), [][]byte{largeKey}, time.Second)
		if !p.hasLarge(p.taker) {
			t.Error("it has not come")
		}
	})
}

func TestNothingStaysOfACollectionWhoseMoveEndsHalfWay(t *testing.T) {
	for name, interrupt := range map[string]func(p *pair){
		"a client deletes it": func(p *pair) { _, _ = p.taker.eng.Delete(p.slot, largeKey) },
		"the source loses it": func(p *pair) { p.giver.eng.DropSlot(p.slot) },
		"a flush":             func(p *pair) { p.taker.eng.Flush() },
		"the source crashes":  func(p *pair) { p.fail = context.DeadlineExceeded },
	} {
		within(t, func(t *testing.T, p *pair) {
			p.setLarge()
			p.beforePart(func(n int) error {
				if n == 4 {
					interrupt(p)
				}
				return p.fail
			})
			p.begin()
			p.taker.SetPaused(false)
			pass(time.Minute)
			p.taker.eng.Sweep()
			if used := p.taker.eng.Stats().ArenaBytes; p.hasLarge(p.taker) || used != 0 {
				t.Errorf("%s: %d bytes are left", name, used)
			}
		})
	}
}

func TestACollectionWithoutRoomIsDroppedAndTheMoveEnds(t *testing.T) {
	within(t, func(t *testing.T, p *pair) {
		p.setLarge()
		p.set("k", "v", 0)
		if err := p.taker.eng.SetMaxBytes(3 << 20); err != nil {
			t.Fatal(err)
		}
		p.begin()
		p.taker.SetPaused(false)
		pass(time.Second)
		p.want("k", "v")
		if p.hasLarge(p.taker) || p.taker.Open() {
			t.Errorf("taken %v, still open %v", p.hasLarge(p.taker), p.taker.Open())
		}
	})
}
