package collection

import (
	"bytes"
	"testing"
)

func TestRedatingMovesOnlyDeadlines(t *testing.T) {
	form := func(deadline int64) []byte {
		data := shapes[Hash].encode([]byte{packedTimed, 2, 0}, &entry{name: []byte("lasting"), value: make([]byte, 100)})
		return shapes[Hash].encode(data, &entry{name: []byte("timed"), value: []byte("v"), deadline: deadline})
	}

	redate := Redater(Hash, -5000)
	data := form(1 << 40)
	if got := redate(data, false); !bytes.Equal(got, form(1<<40-5000)) || !bytes.Equal(data, form(1<<40)) {
		t.Errorf("%x has become %x", data, got)
	}

	for end := range data {
		if !bytes.Equal(redate(data[:end], false), data[:end]) {
			t.Errorf("a form that is cut off after %d bytes was changed", end)
		}
	}
}
