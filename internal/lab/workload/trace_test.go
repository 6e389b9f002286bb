package workload

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
)

func write(t *testing.T, name string, data []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if strings.HasSuffix(name, ".gz") {
		var b bytes.Buffer
		w := gzip.NewWriter(&b)
		w.Write(data)
		w.Close()
		data = b.Bytes()
	}
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func readAll(t *testing.T, path, format string) ([]Access, error) {
	t.Helper()
	var all []Access
	for a, err := range OpenTrace(path, format) {
		if err != nil {
			return all, err
		}
		all = append(all, a)
	}
	return all, nil
}

func oracleRecord(key uint64, size uint32) []byte {
	var b [24]byte
	binary.LittleEndian.PutUint64(b[4:], key)
	binary.LittleEndian.PutUint32(b[12:], size)
	return b[:]
}

func zstdOf(t *testing.T, data []byte) []byte {
	w, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	return w.EncodeAll(data, nil)
}

func TestOpenTraceReadsEveryFormat(t *testing.T) {
	for _, c := range []struct {
		name, file, format string
		data               []byte
		want               []Access
	}{
		{"arc expands runs", "oltp.gz", "auto", []byte("7 3 0 0\n9 1 0 1\n"), []Access{{Key: 7}, {Key: 8}, {Key: 9}, {Key: 9}}},
		{"ids skip the end mark", "gli.gz", "auto", []byte("5\n\n6\n*\n"), []Access{{Key: 5}, {Key: 6}}},
		{"64-bit keys", "corda_x", "auto", []byte{0, 0, 0, 0, 0, 0, 1, 2}, []Access{{Key: 258}}},
		{"32-bit keys", "web07.trace", "auto", []byte{0, 0, 1, 2, 255, 255, 255, 255}, []Access{{Key: 258}, {Key: math.MaxUint32}}},
		{"sized records", "a.oracleGeneral.bin", "auto", oracleRecord(42, 512), []Access{{Key: 42, Size: 512}}},
		{"saved on Windows", "anything", "ids", []byte("\ufeff1\r\n2\r\n"), []Access{{Key: 1}, {Key: 2}}},
		{"text under the name of a binary trace", "web-keys.txt", "auto", []byte("100\n200\n"), []Access{{Key: 100}, {Key: 200}}},
		{"ids under the name of an arc trace", "oltp-keys", "auto", []byte("1\n2"), []Access{{Key: 1}, {Key: 2}}},
		{"UTF-16", "web.txt", "auto", []byte("\xff\xfe1\x00\r\x00\n\x002\x00"), []Access{{Key: 1}, {Key: 2}}},
		{"from a spreadsheet", "keys.csv", "auto", []byte("# key\n\"1\",,\n,,\n2;\n"), []Access{{Key: 1}, {Key: 2}}},
		{"unpacked by a browser", "gli.xz", "auto", []byte("1\n2\n"), []Access{{Key: 1}, {Key: 2}}},
		{"zstd", "a.oracleGeneral.zst", "auto", zstdOf(t, oracleRecord(42, 512)), []Access{{Key: 42, Size: 512}}},
		{"keys with names", "keys.txt", "keys", []byte("\ufeff# key size\r\npage:1\r\n\"acme:7\"\t4000\r\n"),
			[]Access{{Key: Hash("page:1"), Name: "page:1"}, {Key: Hash("acme:7"), Name: "acme:7", Size: 4000}}},
		{"format by flag", "anything", "ids", []byte("1\n2\n"), []Access{{Key: 1}, {Key: 2}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, err := readAll(t, write(t, c.file, c.data), c.format)
			if err != nil {
				t.Fatal(err)
			}
			if len(got) != len(c.want) {
				t.Fatalf("got %v, want %v", got, c.want)
			}
			for i := range got {
				if got[i] != c.want[i] {
					t.Errorf("access %d: got %v, want %v", i, got[i], c.want[i])
				}
			}
		})
	}
}

func TestOpenTraceTellsWhatIsWrong(t *testing.T) {
	for _, c := range []struct {
		name, file, format string
		data               []byte
		want               string
	}{
		{"unknown name", "foo.dat", "auto", []byte{0, 1}, "give --format, one of arc"},
		{"unknown format", "oltp", "arcs", nil, `"arcs" is unknown`},
		{"text in place of a number", "oltp", "auto", []byte("1 1 0 0\nx 1 0 0\n"), `line 2: "x" is not a number`},
		{"huge run", "oltp", "auto", []byte("1 99999999 0 0\n"), "block count"},
		{"cut record", "corda", "auto", []byte{1, 2, 3}, "record 1 is cut short (records have 8 bytes)"},
		{"damaged xz", "oltp.xz", "auto", []byte("\xfd7zXZ\x00 and no more"), "xz"},
		{"error of a spreadsheet", "keys", "auto", []byte("1\n#N/A\n"), `line 2: "#N/A" is not a number`},
		{"empty", "web07", "auto", nil, "it is empty"},
		{"zip", "web07.zip", "auto", []byte("PK\x03\x04\x00\x00\x00\x00"), "unpack it first"},
		{"text as binary", "keys", "int32be", []byte("100\n"), "it is text"},
		{"binary as text", "keys", "ids", []byte{0, 0, 1, 2}, "it is not text"},
		{"time and key", "multi.log", "auto", []byte("1700000000 7\n"), "has 2 columns"},
		{"names without their format", "keys", "auto", []byte("page:1\n"), "give --format keys"},
		{"a space in a name", "keys", "keys", []byte("page:1\nmy page 40\n"), `line 2: "page 40" is not a size in bytes`},
		{"a size with a unit", "keys", "keys", []byte("page:1 4kb\n"), `line 1: "4kb" is not a size in bytes`},
		{"a huge name", "keys", "keys", bytes.Repeat([]byte("k"), maxTraceKey+1), "must be 1 to 1024"},
		{"spaces in numbers", "keys", "auto", []byte("999\r\n1 000\r\n"), "line 2 has 2 columns"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := readAll(t, write(t, c.file, c.data), c.format)
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Fatalf("got error %v, want it to contain %q", err, c.want)
			}
		})
	}
	if _, err := readAll(t, filepath.Join(t.TempDir(), "oltp.gz"), "auto"); err == nil {
		t.Error("a missing file opened")
	}
}

func FuzzTextTrace(f *testing.F) {
	f.Add([]byte("1 2 0 0\n7 1 0 0\n"), true)
	f.Add([]byte("1\n*\n2"), false)
	f.Fuzz(func(t *testing.T, data []byte, arc bool) {
		_ = readKeys(bytes.NewReader(data), func(a Access) bool {
			if a.Name == "" || len(a.Name) > maxTraceKey {
				t.Fatalf("a key of %d bytes was read, want 1 to %d", len(a.Name), maxTraceKey)
			}
			return true
		})

		left := 10_000
		_ = readLines(bytes.NewReader(data), arc, false, func(Access) bool {
			left--
			if left < 0 {
				t.Fatal("the reader went on after it was told to stop")
			}
			return left > 0
		})
	})
}
