package transfer

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// beginOnto is begin for a taker that has current entries already.
func (p *pair) beginOnto() {
	in := p.source()
	in.Own = judgeOf(0)
	p.beginWith(in)
}

// moveOnto gives the taker some of the giver's keys, and runs the whole move. It returns how many keys were sent.
func (p *pair) moveOnto(has []string) int {
	p.taker.SetServing(p.slot, true)
	for _, key := range has {
		if err := p.taker.eng.Set(p.slot, []byte(key), []byte("v"), 0); err != nil {
			p.tb.Fatal(err)
		}
	}

	p.beginOnto()
	p.taker.SetPaused(false)
	pass(5 * time.Second)
	if p.taker.Open() {
		p.tb.Fatal("the move has not ended")
	}

	return int(p.taker.Figures().Moved)
}

func TestKeysThatTheTakerHadWereSentAgain(t *testing.T) {
	const all = 1000

	for _, lend := range []bool{false, true} {
		for _, had := range []int{0, 100, 900, all} {
			within(t, func(t *testing.T, p *pair) {
				var keys []string
				for i := range all {
					keys = append(keys, fmt.Sprint("k", i))
					p.set(keys[i], "v", 0)
				}

				p.lend = lend
				if sent := p.moveOnto(keys[:had]); sent != all-had || p.taker.Keys(p.slot) != all {
					t.Errorf("lend %t: with %d keys there, %d were sent and %d are there now", lend, had, sent, p.taker.Keys(p.slot))
				}
				if left := p.giver.Keys(p.slot); left != all {
					t.Errorf("lend %t: the giver has %d keys left", lend, left)
				}
			})
		}
	}
}

func TestKeyWasLostForSharingFourBytesOfFingerprint(t *testing.T) {
	var twins []string
	seen := map[uint32]string{}
	for i := 0; twins == nil; i++ {
		key := fmt.Sprint("k", i)
		fingerprint := engine.Fingerprint([]byte(key))
		if other, ok := seen[fingerprint]; ok {
			twins = []string{key, other}
		}
		seen[fingerprint] = key
	}

	within(t, func(t *testing.T, p *pair) {
		p.set(twins[0], "v", 0)
		p.moveOnto(twins[1:])
		p.want(twins[0], "v")
	})
}

func FuzzOverlap(f *testing.F) {
	f.Add("9", "1", []byte("abcdefghijkl"))
	f.Add("16384", "0", []byte("abcdef"))
	f.Add("9", "2", []byte("abcdefghijkl"))
	f.Add("9", "2", []byte{})
	f.Add("9", "x", []byte("abc"))

	p := newPair(f)
	defer p.close()
	p.set("k", "v", 0)
	p.begin()

	f.Fuzz(func(t *testing.T, slot, wants string, list []byte) {
		p.tb = t
		v := p.serve(p.to.Peer, [][]byte{[]byte("RC.OVERLAP"), []byte("1"), []byte(slot), []byte("5"), []byte(wants), list})
		if v.Kind != resp.Error && (len(v.Elems) != 1 || len(list)%fingerprintBytes != 0) {
			t.Errorf("the answer is %+v", v)
		}
		if p.giver.Keys(p.slot) != 1 {
			t.Error("the giver has lost its key")
		}
	})
}
