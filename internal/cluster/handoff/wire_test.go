package handoff

import (
	"bytes"
	"reflect"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

func TestAgreementRoundTrip(t *testing.T) {
	some, more := []Range{{First: 0, Last: 5}, {First: 9, Last: 9}}, []Range{{First: 16383, Last: 16383}}
	for _, v := range []Answer{
		{},
		{Long: true},
		{Up: time.Millisecond},
		{Up: 90 * time.Hour, Exports: []ExportedSlots{{Ask: 7, Ranges: some}}, InSync: InSync{Slots: some}},
		{Long: true, Exports: []ExportedSlots{{Ask: 7, Ranges: some}}},
		{Inventory: &reconcile.Inventory{Now: 9, Parts: []reconcile.Part{{Slot: 5}}}},
		{Inventory: &reconcile.Inventory{Now: 9}, Farewells: []Farewell{{Self: Peer{nodeID(1), 7}, Served: some,
			Members: []Parted{{Peer: Peer{nodeID(2), 1<<64 - 1}, Addr: "b:7001", Over: true, Successor: 1<<64 - 2, Taken: more}}}}},
		{Exports: []ExportedSlots{{Ask: 7, Ranges: some}}},
		{Exports: []ExportedSlots{{Ask: 7, Ranges: some}, {Ask: 18446744073709551615, Ranges: more}}},
		{Exports: []ExportedSlots{{Ask: 7, Ranges: some}}, InSync: InSync{Slots: some}},
		{Exports: []ExportedSlots{{Ask: 7, Ranges: some}}, InSync: InSync{Slots: some,
			Lagging: []SlotKey{{Slot: 5, Key: []byte("a b:\r\n\x00")}, {Slot: 9, Key: []byte{}}, {Slot: 9, Key: []byte("=")}}}},
	} {
		v.Agreed = true
		w := resp.Writer{Proto: 2}
		v.Write(&w)
		if got, err := answerIn(w.Buf); err != nil || !reflect.DeepEqual(got, v) {
			t.Errorf("%q is read as %+v (%v)", w.Buf, got, err)
		}
	}
	for text, good := range map[string]bool{
		"": false, "NO": false, "OK": true, "OK SERVES 5-4": false, "OK SERVES 16384": false, "OK CEDED 1 2 x": false,
		"OK LATER 5": true, "OK 1-2 KEPT 1 CEDED 4 7 1 LATER 5": true, // words of later versions
	} {
		if _, err := answerIn([]byte("+" + text + "\r\n")); (err == nil) != good {
			t.Errorf("%q: %v", text, err)
		}
	}
	// A key that cannot be read makes what was said of copies void.
	for _, text := range []string{"OK CEDED 1 7 1 SEALED 1 1:!", "OK CEDED 1 7 1 SEALED 1 1:YQ x:YQ", "OK CEDED 1 7 1 SEALED 1 YQ", "OK CEDED 1 7 1 SEALED 1 1:YQ LATER 5"} {
		if a, err := answerIn([]byte("+" + text + "\r\n")); err != nil || len(a.Exports) != 1 || len(a.InSync.Slots) != 0 {
			t.Errorf("%q is read as %+v (%v)", text, a, err)
		}
	}
}

func answerIn(reply []byte) (Answer, error) {
	v, _, err := new(resp.ReplyParser).Next(reply, nil)
	if err != nil {
		return Answer{}, err
	}
	return ParseAnswer(v)
}

func TestParseRequest(t *testing.T) {
	from, some := Peer{nodeID(1), 7}, []Range{{First: 1, Last: 2}}
	for words, want := range map[string]*Request{
		"PREPARE BOOT 7 REPORT 3 PULL 7 3 = LATER 5": {From: from, Ask: 3, Ranges: some, Pull: some},
		"LONG BOOT 7 REPORT 3":                       {From: from, Ask: 3, Ranges: some, Last: true, Long: true},
		"BOOT 7 RETURN 6 AWAY 1 2 PULL 7 3 2":        {From: from, Ask: 3, Ranges: some, Last: true, Pull: []Range{{First: 2, Last: 2}}},
		"BOOT":                                       nil, "REPORT x": nil, "PULL 7 3 9-1": nil,
	} {
		q, err := ParseRequest(from.ID, bytes.Fields([]byte("RC.RELEASE view 1-2 id "+words)))
		if (err != nil) != (want == nil) || err == nil && !reflect.DeepEqual(q, *want) {
			t.Errorf("%s: %+v, %v", words, q, err)
		}
	}
}
