package feature

import (
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

func TestLevelInTheGossip(t *testing.T) {
	for name, tc := range map[string]struct {
		tail     string
		extended bool
		want     Level
	}{
		"c39995a":                    {"", false, Strings},
		"46a1007":                    {"", true, Collections},
		"the first that sends one":   {"\x00\x02", true, KeptCopies},
		"a later one with new tails": {"\x01\x00more", true, 256},
		"half a level":               {"\x07", true, Collections},
	} {
		if got := OfGossip([]byte(tc.tail), tc.extended); got != tc.want {
			t.Errorf("%s: level %d, want %d", name, got, tc.want)
		}
	}
}

func TestLevelInTheReplyToAuth(t *testing.T) {
	for _, tc := range []struct {
		fields []string
		want   Level
	}{
		{[]string{"boot", "1"}, Strings},
		{[]string{"uses", "ab"}, Collections},
		{[]string{"uses", "ab", "features", "2"}, KeptCopies},
		{[]string{"features", "300"}, 300},
		{[]string{"uses", "ab", "features", "-1"}, Collections},
	} {
		reply := resp.Value{Kind: resp.Array}
		for _, field := range tc.fields {
			reply.Elems = append(reply.Elems, resp.Value{Kind: resp.Bulk, Str: []byte(field)})
		}

		if got := OfAuth(reply); got != tc.want {
			t.Errorf("%v: level %d, want %d", tc.fields, got, tc.want)
		}
	}
}

func TestClusterCanDoWhatItsOldestMemberCan(t *testing.T) {
	newer := Member{ID: NodeID{1}, Addr: "newer:1", Level: Current + 1}
	older := Member{ID: NodeID{2}, Addr: "older:1", Level: Collections}
	c := NewCluster(newer, older)

	if c.Lacking(Databases) != "" || c.Lacking(KeptCopies) != older.Addr {
		t.Errorf("%q lacks databases, %q kept copies", c.Lacking(Databases), c.Lacking(KeptCopies))
	}
	if !c.Of(newer.ID).Has(KeptCopies) || c.Of(older.ID).Has(KeptCopies) || c.Of(NodeID{3}) != Strings {
		t.Errorf("levels: %v", c.levels)
	}
	if alone := (*Cluster)(nil); !alone.Has(Current) || !NewCluster().Has(Current) {
		t.Error("a node without members lacks a feature")
	}
}
