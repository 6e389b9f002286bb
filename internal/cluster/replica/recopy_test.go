package replica

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// newCrampedTest has a receiver with room for about 1,000 of the keys that writeCold writes.
func newCrampedTest(t *testing.T) *streamTest {
	s := newSharingTest(t, StreamOptions{}, 0.75)
	if err := s.to.SetMaxBytes(1 << 20); err != nil {
		t.Fatal(err)
	}
	s.plan()
	s.wait(1)
	return s
}

// writeCold puts 3,000 keys into one slot, as a hash tag does.
func (s *streamTest) writeCold(prefix string) {
	for i := range 3000 {
		if err := s.from.Set(1, fmt.Append(nil, prefix, i), make([]byte, 1000), 0); err != nil {
			s.tb.Fatal(err)
		}
		if i%100 == 0 {
			<-time.After(5 * time.Millisecond)
		}
	}
	s.wait(1)
}

func TestKeyThatBecameHotStayedWithoutACopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCrampedTest(t)
		defer s.close()
		s.writePages(300, 'a')
		tx := s.from.LockAny(0)
		tx.SetDeadline(largeKey, tx.Now()+1e6)
		tx.Unlock()
		s.writeCold("k")
		if fills(s.to) != nil || hasKey(s.to, 1, "k0") {
			t.Fatal("the oldest copies were not evicted")
		}

		for slot, key := range [][]byte{largeKey, []byte("k0")} {
			tx := s.from.LockAny(uint16(slot))
			tx.Touch(key) // is no hit, so the round has to find it, and not the sample
			tx.Unlock()
		}
		<-time.After(12 * time.Second)
		s.writeCold("later")

		s.samePages()
		if !hasKey(s.to, 1, "k0") {
			t.Error("the hot key of a large slot has no copy")
		}
	})
}

func TestUnreadTagSetLostItsCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCrampedTest(t)
		defer s.close()
		s.writePages(100, 'a')
		s.writeCold("k")
		s.samePages()
	})
}

func TestWaitCountedACollectionThatHadNoRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCrampedTest(t)
		defer s.close()
		s.writePages(2000, 'a')

		if arrived, stored := s.streams.Wait(t.Context(), 1, Mark{}); arrived != 1 || stored != 0 {
			t.Errorf("it has arrived at %d holders, and %d have stored it", arrived, stored)
		}
		if f := s.streams.Figures().Targets[0]; f.Full != f.Slots {
			t.Errorf("health waits for %d slots", f.Slots-f.Full)
		}
	})
}

func TestListsAndAnswersSurviveTheWire(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 200 {
		var list keyList
		var want, got []listedKey
		for range 1 + r.IntN(5) {
			name := bytes.Repeat([]byte{byte(r.Int())}, r.IntN(300))
			k := listedKey{engine.KeyHeat{Slot: uint16(r.IntN(handoff.MaxSlots)), Name: name, Heat: engine.Heat(r.Int()), Size: r.IntN(1 << 30)}, r.IntN(999)}
			list = list.append(k)
			want = append(want, k)
		}
		if !list.each(func(_ uint16, k listedKey) { got = append(got, k) }) || !reflect.DeepEqual(got, want) {
			t.Fatalf("%v became %v", want, got)
		}
		if list[:len(list)-1].each(func(uint16, listedKey) {}) {
			t.Fatal("a list that was cut short is taken")
		}

		answer := Ack{Lacked: []uint32{r.Uint32(), r.Uint32()}, Differs: true, Unstored: true, UnstoredAge: r.Int64N(9), CopiedReads: r.Int64N(9)}
		answer.Keys = &KeyCount{r.Int64N(1 << 40), r.Int64N(9)}
		answer.Wants = []handoff.Range{{First: 0, Last: uint16(r.IntN(maxListed))}}
		if read, err := ParseAnswer(resp.Value{Str: []byte(answer.text())}); err != nil || !reflect.DeepEqual(read, answer) {
			t.Fatalf("%q became %+v, %v", answer.text(), read, err)
		}
	}
}

func FuzzKeyList(f *testing.F) {
	f.Add([]byte(keyList{}.append(listedKey{engine.KeyHeat{Slot: 300, Name: []byte("k"), Heat: 4100, Size: 9}, 2})))
	f.Fuzz(func(t *testing.T, data []byte) {
		var again keyList
		keyList(data).each(func(_ uint16, k listedKey) { again = again.append(k) })
		if len(again) > len(data) || !again.each(func(uint16, listedKey) {}) {
			t.Errorf("%x was read as %x", data, again)
		}
	})
}
