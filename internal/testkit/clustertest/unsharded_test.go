package clustertest

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

const reshardedKeys = 300

// withPlacement makes the next nodes keep their data in dir.
func withPlacement(s *Sim, dir, placement string) {
	s.Change = func(o *node.Options) {
		o.DataDir = filepath.Join(dir, o.Host)
		o.Placement = placement
		o.Replicas = 1
		o.AfterCrash = "keep"
	}
}

// storeOfAllKinds leaves strings with a TTL, and a hash in pages.
func storeOfAllKinds(t *testing.T, s *Sim, at string) {
	for i := range reshardedKeys {
		reply, _ := s.Follow(3, at, "SET", fmt.Sprint("k", i), fmt.Sprint(i), "EX", "9000")
		wantText(t, reply, "OK")
		s.Follow(3, at, "HSET", "hash", fmt.Sprint("f", i), strings.Repeat("v", 200))
	}
}

func wantAllKinds(t *testing.T, s *Sim, at, when string) {
	t.Helper()

	for i := range reshardedKeys {
		if reply, _ := s.Follow(3, at, "GET", fmt.Sprint("k", i)); reply.Text() != fmt.Sprint(i) {
			t.Fatalf("%s: want k%d to be %[2]d, got %q", when, i, reply.Text())
		}
	}
	if reply, _ := s.Follow(3, at, "HLEN", "hash"); reply.Int != reshardedKeys {
		t.Fatalf("%s: want a hash of %d fields, got %q", when, reshardedKeys, reply.Text())
	}
}

func TestLoneNodeBecomesUnshardedAndShardedAgainWithItsKeys(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		withPlacement(s, dir, ring.NameRing)
		s.Add("a")
		storeOfAllKinds(t, s, "a")

		for _, placement := range []string{ring.NameUnsharded, ring.NameRing} {
			s.Stop("a")
			withPlacement(s, dir, placement)
			s.Add("a")
			s.Settled()
			wantAllKinds(t, s, "a", "as "+placement)

			s.Add("b", "a")
			s.Settled()
			time.Sleep(15 * time.Minute) // whatever fades has gone by then
			wantAllKinds(t, s, "b", "as "+placement+" with a second node")

			s.Stop("b")
			if err := os.RemoveAll(filepath.Join(dir, "b")); err != nil {
				t.Fatal(err)
			}
			s.Settled()
		}
	})
}

func TestMemberWithTheOtherKindOfPlacementLeavesItsFileUntouched(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		withPlacement(s, dir, ring.NameRing)
		s.Add("a")
		s.Add("b", "a")
		s.Settled()
		storeOfAllKinds(t, s, "a")
		s.Stop("b")

		o := node.Options{ID: topology.NodeID{'b'}, Host: "b", Port: 7001}
		o.MaxMemory = 64 << 20
		withPlacement(s, dir, ring.NameUnsharded)
		s.Change(&o)

		file := filepath.Join(o.DataDir, "ringcache-"+o.ID.String()+".arena")
		before, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}

		_, err = node.Open(o)
		if (err == nil) || !strings.Contains(err.Error(), "drain the others first") {
			t.Fatalf("want a refusal that says what to do, got %v", err)
		}
		if after, _ := os.ReadFile(file); !bytes.Equal(before, after) {
			t.Error("want the warm file as it was")
		}
	})
}
