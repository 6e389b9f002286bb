package keyclass

import (
	"fmt"
	"strings"
	"testing"
)

var spellings = map[string]string{
	`a HIGH s:* Quota=1kb db1:"x y"* "k"`: `[a high s:* db1:"x y"* "k" quota=1kb] <nil>`,
	"a high * quota=2.5%":                 "[a high * quota=2.5%] <nil>",

	"session:* high":              "begin with a name",
	"a low s:*":                   "the word high",
	"a high":                      "0 patterns",
	"a high session:":             "end a prefix with *",
	"a high s:* qouta=1%":         "nor quota=SIZE",
	"a high s:*,t:*":              "no other wildcards",
	"a high s:* quota=10":         "give a unit",
	"a high s:* quota=0":          "above 0",
	"a high s:* quota=nan%":       "above 0",
	"a high s:* quota=inf%":       "limit 60%",
	"a high * quota=1% quota=1mb": "second quota",
	"a high s:*;a high t:*":       `"a" is given twice`,
	`a high s:*;b high "s:"*`:     "s:* is given twice",

	strings.Repeat("a high *;", 8) + "b high *": "limit 8",
}

func TestClassesAsPeopleWriteThem(t *testing.T) {
	for text, want := range spellings {
		if got := fmt.Sprintln(ParseAll(strings.Split(text, ";"))); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}

func TestDefaultQuotasFitTheShareOfReplicas(t *testing.T) {
	classes := make([]Class, 2)
	for _, room := range []Room{{1e9, 0.25, 1, 0, 0, false}, {1e9, 0.25, 2, 0, 0, false}, {1e9, 0.01, 1, 0, 0, false}, {1e9, 0.75, 1, 0, 0, false}} {
		own := room.Quota(classes, 0, false)
		copies := room.Quota(classes, 0, true)
		if own == 0 || copies < own*int64(room.Replicas) || 2*copies > room.ForReplicas() {
			t.Errorf("%+v: %d bytes for keys, %d for replicas", room, own, copies)
		}
	}
}

func FuzzParseAll(f *testing.F) {
	for text := range spellings {
		f.Add(text)
	}

	f.Fuzz(func(t *testing.T, text string) {
		classes, err := ParseAll(strings.Split(text, ";"))
		room := Room{1 << 30, 0.25, 1, 0, 0, false}
		for i := 0; err == nil && i < len(classes); i++ {
			if quota := room.Quota(classes, i, false); quota < 0 || quota > room.ForKeys() {
				t.Errorf("a quota of %d", quota)
			}
		}
	})
}

func TestStockClassGetsWhatTheOthersDoNotUse(t *testing.T) {
	classes, err := ParseSetting([]string{"rows high row:* quota=50%"})
	if err != nil {
		t.Fatal(err)
	}

	// All classes together can have 600 of these bytes.
	for taken, want := range map[int64]int64{0: 150, 450: 150, 500: 100, 700: 0} {
		room := Room{Memory: 1000, Taken: taken}
		if rows, stock := room.Quota(classes, 0, false), room.Quota(classes, 1, false); (rows != 500) || (stock != want) {
			t.Errorf("with %d bytes of rows, they get %d and the stock class %d; want 500 and %d", taken, rows, stock, want)
		}
	}
}
