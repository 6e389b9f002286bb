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
		{Up: 90 * time.Hour, Exports: []ExportedSlots{{Ask: 7, Ranges: some}}},
		{Stamp: mostStamp, Serves: some},
		{Long: true, Exports: []ExportedSlots{{Ask: 7, Ranges: some}}},
		{Report: &reconcile.Report{Now: 9, Copies: []reconcile.Copy{{Slot: 5, History: historyOf(peerOf(1), 7)}}}},
		{Report: &reconcile.Report{Now: 9}, Farewells: []Farewell{{Self: Peer{nodeID(1), 7}, Served: some,
			Members: []Parted{{Peer: Peer{nodeID(2), 1<<64 - 1}, Addr: "b:7001", Over: true, Successor: 1<<64 - 2, Taken: more}}}}},
		{Exports: []ExportedSlots{{Ask: 7, Ranges: some}}},
		{Exports: []ExportedSlots{{Ask: 7, Ranges: some}, {Ask: 18446744073709551615, Ranges: more}}},
	} {
		v.Agreed = true
		w := resp.Writer{Proto: 2}
		v.Write(&w)
		if got, err := answerIn(w.Buf); err != nil || !reflect.DeepEqual(got, v) {
			t.Errorf("%q is read as %+v (%v)", w.Buf, got, err)
		}
	}
	for text, good := range map[string]bool{
		"": false, "NO": false, "OK": true, "OK SERVES 5-4": false, "OK SERVES 16384": false, "OK EXPORTS 2 x": false,
		"OK STAMP x": false, "OK STAMP 72057594037927937": false, "READY STAMP -1": false,
		"OK LATER 5": true, "OK 1-2 KEPT 1 EXPORTS 7 1 LATER 5": true, // words of later versions
	} {
		if _, err := answerIn([]byte("+" + text + "\r\n")); (err == nil) != good {
			t.Errorf("%q: %v", text, err)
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
		"PREPARE BOOT 7 REPORT 3 GAINED = LATER 5": {From: from, Ask: 3, Ranges: some, Gained: some},
		"LONG BOOT 7 REPORT 3 STAMP 9":             {From: from, Ask: 3, Ranges: some, Last: true, Long: true, Stamp: 9},
		"NOCOPIES WHICH BOOT 7":                    {From: from, Ranges: some, Last: true, NoCopies: true, Which: true},
		"BOOT 7 AWAY 1 2 REPORT 3 GAINED 2":        {From: from, Ask: 3, Ranges: some, Last: true, Gained: []Range{{First: 2, Last: 2}}},

		"BOOT": nil, "REPORT x": nil, "GAINED 9-1": nil, "STAMP 72057594037927937": nil,
	} {
		q, err := ParseRequest(from.ID, bytes.Fields([]byte("RC.RELEASE view 1-2 id "+words)))
		if (err != nil) != (want == nil) || err == nil && !reflect.DeepEqual(q, *want) {
			t.Errorf("%s: %+v, %v", words, q, err)
		}
	}
}
