package dataset

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRecordSetsAreSplitOrRefused(t *testing.T) {
	whole := strings.Repeat("\x01\x00\x00\x00t", 30) + strings.Repeat("\x02\x00\x00\x00me", 60)

	for content, fault := range map[string]string{whole: "", whole + "\x01": "record 91 is cut off", whole[5:]: "89 records", "a,b\n1,2\n": "record 1 is"} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "rows.rec"), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}

		sets, err := ReadRecordSets(dir)
		if (err == nil) != (fault == "") || (err != nil && !strings.Contains(err.Error(), fault)) {
			t.Fatalf("got %v, want %q", err, fault)
		}
		if err == nil && (sets[0].Name != "rows" || string(sets[0].Training[29]) != "t" || string(sets[0].Measured[0]) != "me") {
			t.Errorf("got %q", sets)
		}
	}
}

func FuzzRecords(f *testing.F) {
	f.Add([]byte("\x01\x00\x00\x00a\x00\x00\x00\x00"))
	f.Add([]byte("\xff\xff\xff\xffa"))

	f.Fuzz(func(t *testing.T, data []byte) {
		records, err := splitRecords(data)

		var joined []byte
		for _, r := range records {
			joined = append(binary.LittleEndian.AppendUint32(joined, uint32(len(r))), r...)
		}
		if err == nil && !bytes.Equal(joined, data) {
			t.Errorf("%q was read as %q", data, records)
		}
	})
}
