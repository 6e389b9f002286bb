package handoff

import (
	"bytes"
	"testing"
)

func FuzzParseNews(f *testing.F) {
	f.Add("1", "2", []byte("abcdefgh"))
	f.Add("16384", "2", []byte("abcd"))
	f.Add("1", "-2", []byte("abc"))

	f.Fuzz(func(t *testing.T, slot, number string, list []byte) {
		news, err := ParseNews([][]byte{nil, []byte(slot), []byte(number), []byte(number), list})
		if err != nil {
			return
		}

		again := bytes.TrimSuffix(news.Command(), []byte("\r\n"))
		if news.Slot >= MaxSlots || len(news.Changed)*fingerprintBytes != len(list) || !bytes.HasSuffix(again, list) {
			t.Errorf("%q became %+v", list, news)
		}
	})
}

func TestLenderHearsOnlyOfItsLoan(t *testing.T) {
	n := newLeftOverNode(t, false, true)
	own := News{Term: n.leftOver[0].history.Term(), Changed: []uint32{0}}
	other := own
	other.Term.Ask++

	if n.Hear(other) || !n.Hear(own) {
		t.Error("it must hear of the term in which it lent the slot, and of no other")
	}

	n.Keep(true)
	n.Retire()
	if n.Hear(own) {
		t.Error("it has heard while its entries may be on their way into the file")
	}
}
