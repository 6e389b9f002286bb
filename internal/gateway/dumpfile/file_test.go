package dumpfile

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/gateway/importer"
	"github.com/ringcache/ringcache/internal/protocol/rdb"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// contents maps keys to "value@deadline", and "!key" to the reason for skipping it.
func contents(t *testing.T, path string, db int) (map[string]string, error) {
	f, err := Open(t.Context(), path, db)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	all := map[string]string{}
	return all, f.Read(t.Context(), 1000, func(e importer.Entry) error {
		key, text := string(importer.Shown(e.Key)), fmt.Sprintf("%s@%d", e.Value, e.Deadline)
		if e.Type != "" {
			text = fmt.Sprintf("%s@%d", describe(e.Value), e.Deadline)
		}
		if e.Skip != "" {
			key, text = "!"+key, e.Skip
		} else if all[key] != "" {
			t.Errorf("%s comes twice", key)
		}
		all[key] = text
		return nil
	})
}

// describe returns the type and the elements of a payload, sorted unless it is a list.
func describe(payload []byte) string {
	p, _ := rdb.Open(payload)
	var elements []string
	for e := range p.Elements() {
		text := fmt.Sprintf("%.5s", e.Member)
		if p.Type() == rdb.String {
			return string(e.Member)
		}
		for _, part := range []string{fmt.Sprintf("%.5s", e.Value), fmt.Sprint(e.Score), fmt.Sprint(e.Deadline)} {
			if part != "" && part != "0" {
				text += "/" + part
			}
		}
		elements = append(elements, text)
	}
	if p.Type() != rdb.List {
		slices.Sort(elements)
	}
	return fmt.Sprint(p.Type(), elements)
}

func save(t *testing.T, name, data string) string {
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(data), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func fixture(tb testing.TB, name string) string {
	data, err := os.ReadFile("testdata/" + name + ".rdb")
	if err != nil {
		tb.Fatal(err)
	}
	return string(data)
}

func aof(commands string) string {
	var out []byte
	for c := range strings.SplitSeq(commands, ";") {
		out = resp.AppendCommandStrings(out, strings.Fields(c)...)
	}
	return string(out)
}

func TestSnapshotsOfRedisAndValkey(t *testing.T) {
	want := map[string]string{"plain": "value@0", "empty": "@0", "int8": "-7@0", "int16": "-300@0", "int32": "70000@0",
		"packed": strings.Repeat("ab", 200) + "@0", "volatile": "v@4102444800000", "!lib": importer.Functions,
		"list:1": "list[a b ababa]@4102444800000", "set:1": "set[1 2]@0", "set:2": "set[a]@0", "set:3": "set[ababa]@0",
		"zset:1": "zset[a/1.5]@0", "zset:2": "zset[ababa/+Inf]@0", "hash:1": "hash[f/v]@0", "hash:2": "hash[f/ababa]@0"}
	for name, skipped := range map[string]int{"redis-7.0": 2, "redis-8.8": 5, "valkey-9.1": 2} {
		deadline := "/4102444800000"
		if name == "redis-7.0" {
			deadline = ""
		}
		want["hash:3"], want["hash:4"] = "hash[f/v"+deadline+" g/w]@0", "hash[f/ababa"+deadline+" g/w]@0"
		var zipped bytes.Buffer
		w := gzip.NewWriter(&zipped)
		io.WriteString(w, fixture(t, name))
		w.Close()
		for _, data := range []string{fixture(t, name), zipped.String()} {
			got, err := contents(t, save(t, "dump", data), 0)
			if err != nil || len(got) != len(want)+skipped {
				t.Errorf("%s: %d keys, %v", name, len(got), err)
			}
			for key, text := range got {
				if text != want[key] && !strings.HasPrefix(key, "!"+text+":") {
					t.Errorf("%s: %s is %q", name, key, text)
				}
			}
		}
	}
}

func TestFaultyFilesYieldNothing(t *testing.T) {
	good := fixture(t, "redis-8.8")
	for says, data := range map[string]string{
		"is empty":               "",
		"neither an RDB":         "key,value\n",
		"checksum":               strings.Replace(good, "value", "VALUE", 1),
		"ends too early":         good[:len(good)-20],
		"unknown record type 99": "REDIS0099\x63",
		"at byte 27":             aof("set a 1") + "junk" + aof("del a"),
		"copied as text":         strings.ReplaceAll(aof("set a 1"), "\r", ""),
		"over further commands":  strings.Replace(aof("set a 1; set b 0123456789; del a"), "$10", "$90", 1),
		"SWAPDB":                 aof("set a 1; swapdb 0 1"),
	} {
		if got, err := contents(t, save(t, "f", data), 0); len(got) > 0 || !strings.Contains(fmt.Sprint(err), says) {
			t.Errorf("%d keys and %v, want %q", len(got), err, says)
		}
	}
	if _, err := contents(t, save(t, "a.manifest", "\ufefffile \"a b\" seq 1 type i\r\n"), 0); !strings.Contains(fmt.Sprint(err), "a b:") {
		t.Errorf("a missing part: %v", err)
	}
}

func TestEndsOfAnAOF(t *testing.T) {
	for data, want := range map[string]string{
		aof("set a 1") + aof("set a 2")[:20]:                 "map[a:1@0]",
		aof("set a 1; multi; set a 2; set b 2"):              "map[a:1@0]",
		"#TS:1700000000\r\n" + aof("multi; incr a; exec"):    "map[a:1@0]",
		fixture(t, "redis-7.0") + aof("flushall; incr int8"): "map[!lib:function library int8:1@0]",
		aof("set a 1; set a " + strings.Repeat("x", 300000)): "map[!a:too large]",
		aof("set a 1; sort l store a"):                       "map[!a:not a string]",
	} {
		if got, err := contents(t, save(t, "f", data), 0); fmt.Sprint(got) != want || err != nil {
			t.Errorf("%.80q: %v, %v; want %s", data, got, err, want)
		}
	}
}

func TestAOFFollowsKeysAcrossDatabases(t *testing.T) {
	for commands, want := range map[string]string{
		"set a 0; select 1; set a 1; incr a; move a 2; select 0; copy a b db 1":    `map[a:0@0 db1:"b":0@0 db2:"a":2@0]`,
		"set a 0; select 1; set a 1; set b 1; flushdb; incr b":                     `map[a:0@0 db1:"b":1@0]`,
		"set a 0; set b 0; move a 1; copy b b db 1; select 1; flushdb":             `map[b:0@0]`,
		"set a 0; move a 1; flushdb":                                               `map[!db1:"a":not replayable]`,
		"select 1; set a 1; select 2; set a 2; flushall; rpush l v; rename l list": `map[db2:"list":list[v]@0]`,
	} {
		if got, err := contents(t, save(t, "f", aof(commands)), importer.AllDatabases); fmt.Sprint(got) != want || err != nil {
			t.Errorf("%s: %v, %v; want %s", commands, got, err, want)
		}
	}
	if got, err := contents(t, save(t, "f", aof("set a 0; select 3; set b 3")), 3); fmt.Sprint(got) != "map[!a:other database b:3@0]" || err != nil {
		t.Errorf("database 3 alone: %v, %v", got, err)
	}
}

func TestAOFMisjudgesKeysOfOtherTypes(t *testing.T) {
	for commands, want := range map[string]string{
		"set a old; rpush l v; lmove l work left left; copy work a replace":            "map[a:list[v]@0 work:list[v]@0]",
		"set a old; xgroup create work g 0 mkstream; copy work a replace":              "map[!a:not a string !work:not a string]",
		"set a old; module.make x work; copy work a replace":                           "map[!a:not replayable !x:not replayable]",
		"rpush n v; lpop n; incr n; sadd l v; spop l; set l 1 nx":                      "map[l:1@0 n:1@0]",
		"hset h f v; set h 1 keepttl; future n 5; incr n; pfadd p v; incr p":           "map[!n:not replayable !p:not replayable h:1@0]",
		"hset h f v g w; hpexpireat h 9000 fields 1 f; hsetex h keepttl fields 1 f 2":  "map[h:hash[f/2/9000 g/w]@0]",
		"sadd a 1; sort a store l; rpush l 2; geosearchstore z g; zunionstore u 2 z a": "map[!l:not a string !u:not a string !z:not a string a:set[1]@0]",
		"set a 1; set b 2; bitop unknown d a b":                                        "map[!d:not replayable a:1@0 b:2@0]",
		"set a 1; hset h f v; copy a h replace; set b 2; pfadd p; rename b p":          "map[a:1@0 h:1@0 p:2@0]",
	} {
		if got, err := contents(t, save(t, "f", aof(commands)), 0); fmt.Sprint(got) != want || err != nil {
			t.Errorf("%s: %v, %v; want %s", commands, got, err, want)
		}
	}
}

func TestFunctionsVanishWithoutAWord(t *testing.T) {
	const source = "#!lua name=lib\n"
	load := string(resp.AppendCommandStrings(nil, "FUNCTION", "LOAD", "REPLACE", source))
	for _, data := range []string{load + load + aof("flushall"), fmt.Sprintf("REDIS0004\xf5%c%s\xff", len(source), source)} {
		if got, err := contents(t, save(t, "f", data), 0); fmt.Sprint(got) != "map[!lib:function library]" || err != nil {
			t.Errorf("%q: %v, %v", data, got, err)
		}
	}
}

// A 1 GB file took 16 GB in RedisShake (759).
func TestLargeFileTakesLittleMemory(t *testing.T) {
	const huge = "\x80\x01\x00\x00\x00" // a length of 16 MiB
	blob, small := strings.Repeat("x", 16<<20), "\x00\x01k\x50\x00"+strings.Repeat("v", 4096)
	path := save(t, "f", "REDIS0004\x00\x01a"+huge+blob+"\x02\x01b\x01"+huge+blob+strings.Repeat(small, 4096)+"\xff")
	heap := func() uint64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	f, err := Open(t.Context(), path, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	before, keys := heap(), 0
	err = f.Read(t.Context(), 1<<20, func(importer.Entry) error {
		keys++
		if keys%1024 == 3 && heap() > before+6<<20 {
			t.Errorf("after %d keys the heap has grown by %d bytes", keys, heap()-before)
		}
		return nil
	})
	if err != nil || keys != 4098 {
		t.Errorf("%d keys, %v", keys, err)
	}
}

func FuzzFile(f *testing.F) {
	for _, name := range []string{"redis-7.0", "redis-8.8", "valkey-9.1"} {
		data := fixture(f, name)
		f.Add(data[:len(data)-8] + strings.Repeat("\x00", 8) + aof("select 0; multi; incr int8; rename plain b; copy b c db 1; exec"))
	}
	f.Fuzz(func(t *testing.T, data string) {
		file := File{parts: []part{{"f", io.NewSectionReader(strings.NewReader(data), 0, int64(len(data)))}}}
		file.Read(t.Context(), 1000, func(e importer.Entry) error {
			if e.Type == "" && len(e.Value) > 1000 {
				t.Errorf("a value of %d bytes", len(e.Value))
			}
			return nil
		})
	})
}

func TestSnapshotFromAPipeIsCalledDamaged(t *testing.T) {
	got, err := contents(t, save(t, "f", fixture(t, "redis-7.0")+strings.Repeat("6a", 20)), 0)
	if got["plain"] != "value@0" || err != nil {
		t.Errorf("%v, %v", got, err)
	}
}

func TestSnapshotDuringASlotImportIsCalledDamaged(t *testing.T) {
	read := func(lastSlot string) (map[string]string, error) {
		const keys = "\x00\x01a\x01v" + "\x00\x01b\x01w" // in the slots 15495 and 3300
		job := "\xf3\x03job\x01\x00" + lastSlot

		return contents(t, save(t, "dump.rdb", "VALKEY080"+job+keys+"\xff"+strings.Repeat("\x00", 8)), 0)
	}

	got, err := read("\x4f\xa0") // 4000
	if err != nil || len(got) != 2 || got["a"] != "v@0" || got["!b"] != stillImporting {
		t.Errorf("%q, %v", got, err)
	}

	if _, err := read("\x80\x00\x00\x40\x00"); err == nil || !strings.Contains(err.Error(), "0 to 16384") {
		t.Errorf("a slot beyond the last: %v", err)
	}
}
