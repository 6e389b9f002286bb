package loader

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"maps"
	"math/rand/v2"
	"reflect"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"
)

// storedParts serves the parts of format1Entries.
type storedParts struct{ Store }

func (storedParts) DoParts(_ context.Context, ops []Op) {
	parts := map[string]string{"c:#part:0102030405060708:0": kilobyte, "c:#part:0102030405060708:1": "end"}
	for i := range ops {
		ops[i].Data = []byte(parts[ops[i].Key])
	}
}

func reader() *Cache[string, string] {
	return &Cache[string, string]{Config: Config[string, string]{Name: "c", MaxSize: 1 << 20}, rt: &Runtime{store: storedParts{}}}
}

// stamp is a version and a time of writing, one second after 1970.
const stamp = "\x01\x02\x03\x04\x05\x06\x07\x08\xe8\x07"

var kilobyte = strings.Repeat("a", 1024)

// format1Entries are released: add to them, never change one.
var format1Entries = []struct {
	raw   string
	state state
	value string
}{
	{"\xc1v\x00" + stamp + "\x00hello", fresh, "hello"},
	{"\xc1v\x00" + stamp + "\x05hello", expired, "hello"},
	{"\xc1a\x00" + stamp + "\x00", fresh, ""},
	{"\xc1l\x00" + stamp + "\x00", leased, ""},
	{"\xc1v\x01" + stamp + "\x00\x09\x00a\x11\x01", fresh, "aaaaaaaaa"},
	{"\xc1v\x02" + stamp + "\x00\x80\x08\x28\xb5\x2f\xfd\x60\x00\x03\x03\x20\x00a", fresh, kilobyte},
	{"\xc1m\x00" + stamp + "\x00\x83\x08\x80\x08\xe5\x9d\xb0\x8f\x91\xba\x8e\x97\x8d\x01", fresh, kilobyte + "end"},
	{"\xc1x\x00" + stamp + "\x00v\x00\x0a\x01ttoken123hello", fresh, "hello"},
	{"\xc1x\x00" + stamp + "\x00v\x012\x00hello", beside, ""},
}

func TestFormat1StaysReadable(t *testing.T) {
	for _, e := range format1Entries {
		l := lookup{raw: []byte(e.raw)}
		err := reader().unpack(t.Context(), &l, time.Unix(2, 0), 0)
		if err != nil || l.state != e.state || string(l.data) != e.value || l.absent != (e.raw[1] == 'a') || l.written.Unix() != 1 {
			t.Errorf("%q: state %d, %.20q, %v", e.raw, l.state, l.data, err)
		}
	}
}

func TestTagsAndLabelsSurviveAndDamageIsRefused(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 500 {
		e, want := newEnvelope(kindValue), map[string]uint64{}
		e.label, e.body = []byte(strings.Repeat("v", 1+r.IntN(32))), []byte{}
		for i := range r.IntN(maxTags + 1) {
			tag := strings.Repeat("t", r.IntN(maxTag-2)) + strconv.Itoa(i)
			want[tag] = r.Uint64()
			e.tags = e.tags.add(tag, want[tag])
		}
		raw := e.marshal()
		got, err := parseEnvelope(raw)
		if err != nil || !reflect.DeepEqual(got, e) || !maps.Equal(maps.Collect(got.tags.all()), want) || len(raw) > e.maxSize() {
			t.Fatalf("%+v became %+v, %v", e, got, err)
		}
		if _, err := parseEnvelope(raw[:r.IntN(len(raw))]); err == nil {
			t.Fatalf("a part of %q was accepted", raw)
		}
	}
}

func TestPlainMarkersStayReadable(t *testing.T) {
	version := strings.Repeat("\r\n\t", 9)
	for raw, want := range map[string]kind{
		"null " + version: kindLease, "null\t" + version: kindAbsent,
		"null": kindValue, "": kindValue, "null\n" + version: kindValue, "null " + version[1:] + "x": kindValue,
	} {
		if e, err := parsePlain([]byte(raw), time.Now()); err != nil || e.kind != want || IsLease([]byte(raw)) != (want == kindLease) {
			t.Errorf("%q is a %c, %v", raw, e.kind, err)
		}
	}
}

func TestDecompressionBomb(t *testing.T) {
	c, huge := reader(), string(binary.AppendUvarint(nil, 1<<31))
	// 1 GiB in blocks of one repeated byte, in a frame that does not state its size.
	frame := "\x28\xb5\x2f\xfd\x00\x38" + strings.Repeat("\x02\x00\x10a", 8191) + "\x03\x00\x10a"
	for name, raw := range map[string]string{
		"s2":             "\xc1v\x01" + stamp + "\x00" + huge + "\x00a",
		"zstd":           "\xc1v\x02" + stamp + "\x00" + huge + frame,
		"zstd that lies": "\xc1v\x02" + stamp + "\x00\x10" + frame,
		"manifest":       "\xc1m\x00" + stamp + "\x00" + huge + "\x80\x08\x00",
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := c.unpack(t.Context(), &lookup{raw: []byte(raw)}, time.Now(), 0)
		runtime.ReadMemStats(&after)
		if took := after.TotalAlloc - before.TotalAlloc; err == nil || took > 2<<20 {
			t.Errorf("%s: took %d bytes, %v", name, took, err)
		}
	}
}

func FuzzEnvelope(f *testing.F) {
	for _, e := range format1Entries {
		for n := range len(e.raw) {
			f.Add([]byte(e.raw[:n+1]))
		}
	}
	c := reader()
	f.Fuzz(func(t *testing.T, raw []byte) {
		if plainKind(raw) != kindValue && !json.Valid(raw) {
			t.Errorf("the marker %q is not JSON", raw)
		}
		l := lookup{raw: raw}
		err := c.unpack(t.Context(), &l, time.Now(), 0)
		if err != nil {
			return
		}
		e, _ := parseEnvelope(raw)
		if again, err := parseEnvelope(e.marshal()); err != nil || !reflect.DeepEqual(e, again) || len(l.data) > max(c.MaxSize, len(raw)) {
			t.Errorf("%+v became %+v with %d bytes, %v", e, again, len(l.data), err)
		}
	})
}
