package dictcodec

import (
	"bytes"
	"fmt"
	"testing"
)

func TestEncodeWaitedForABusyEncoder(t *testing.T) {
	var rows [][]byte
	for i := range 200 {
		rows = append(rows, fmt.Appendf(nil, `{"identifier":%d,"description":"a row like the others","price":%d}`, i, i*i))
	}
	d, err := Train(rows)
	if err != nil {
		t.Fatal(err)
	}

	d.SetEncoders(2)
	want := d.Encode(nil, rows[0])
	if d.encoders[1].zstd != nil {
		t.Error("a single caller has taken a second encoder")
	}

	defer d.lockEncoder().mu.Unlock()
	if got := d.Encode(nil, rows[0]); !bytes.Equal(got, want) {
		t.Errorf("the second encoder gives %x, the first %x", got, want)
	}
}
