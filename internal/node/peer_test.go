package node

import (
	"encoding/hex"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

func TestPeerHandshakeRefusals(t *testing.T) {
	n := alone(t, func(o *Options) { o.ClusterSecret = "s" })
	id, nonce := strings.Repeat("ab", 20), strings.Repeat("cd", 16)
	for _, tc := range []struct {
		name string
		args []string
		want string
	}{
		{"protocol", []string{"1", "test", id, nonce}, "RCMISMATCH"},
		{"cluster", []string{"2", "prod", id, nonce}, "RCMISMATCH"},
		{"ID", []string{"2", "test", "xy", nonce}, "ERR"},
		{"nonce", []string{"2", "test", id, "1234"}, "ERR"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := &fakeSession{}
			if v := runAs(t, n, s, 2, append([]string{"RC.HELLO"}, tc.args...)...); v.Kind != resp.Error || !strings.HasPrefix(v.Text(), tc.want) {
				t.Errorf("%q", v.Text())
			}
			if !s.closed {
				t.Error("the session stays open")
			}
			if v := runAs(t, n, s, 2, "RC.AUTH", strings.Repeat("00", 32)); !strings.HasPrefix(v.Text(), "RCAUTH") || s.peer || !s.closed {
				t.Errorf("RC.AUTH after it: %q, peer %v, closed %v", v.Text(), s.peer, s.closed)
			}
		})
	}
	t.Run("wrong proof", func(t *testing.T) {
		s := &fakeSession{}
		if v := runAs(t, n, s, 2, "RC.HELLO", "2", "test", id, nonce); v.Kind != resp.Array {
			t.Fatalf("%q", v.Text())
		}
		if v := runAs(t, n, s, 2, "RC.AUTH", hex.EncodeToString(make([]byte, 32))); !strings.HasPrefix(v.Text(), "RCAUTH") || s.peer || !s.closed {
			t.Errorf("%q, peer %v, closed %v", v.Text(), s.peer, s.closed)
		}
		if v := runAs(t, n, s, 2, "RC.VIEW"); v.Kind != resp.Error {
			t.Error("an unproven session reads the view")
		}
	})
}

// proven is a session of a peer that has proven itself.
func proven(id topology.NodeID) *fakeSession {
	return &fakeSession{attachment: &peerSession{id: id, proven: true}, peer: true}
}

func TestReleaseCommand(t *testing.T) {
	n := alone(t, nil)
	view := string(n.View().AppendBinary(nil))
	other := topology.NodeID{9}
	for _, tc := range []struct {
		name string
		args []string
		want string
	}{
		{"slots of this node", []string{view, "0-5", n.ID().String()}, "RCNOTYET slot 0 belongs to " + n.ID().String()},
		{"another node is meant", []string{view, "0-5", other.String()}, "RCNOTYET this is node " + n.ID().String()},
		{"bad ranges", []string{view, "9-3"}, "ERR slot range"},
		{"beyond the slots", []string{view, "16384"}, "ERR slot range"},
		{"reminder of a stranger", []string{view, ""}, "OK"},
		{"view that is none", []string{"garbage", "0-5"}, "RCNOTYET"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if v := runAs(t, n, proven(other), 2, append([]string{"RC.RELEASE"}, tc.args...)...); !strings.HasPrefix(v.Text(), tc.want) {
				t.Errorf("%q", v.Text())
			}
			if !n.Serving(0) || !n.Serving(5) {
				t.Error("slots were given up")
			}
		})
	}
}

func TestPeerInfo(t *testing.T) {
	n := alone(t, nil)
	v := runAs(t, n, proven(topology.NodeID{9}), 2, "RC.VIEW")
	_, members, _, err := topology.DecodeView(v.Str)
	if err != nil || len(members) != 1 || members[0].ID != n.ID() {
		t.Errorf("%v %v", members, err)
	}
	if v := runAs(t, n, proven(topology.NodeID{9}), 2, "RC.PING"); v.Text() != "PONG" {
		t.Errorf("%q", v.Text())
	}
}
