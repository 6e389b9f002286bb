package clustertest

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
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

func TestLoneNodeThatItsSeedsRefuseLeavesItsFileUnconverted(t *testing.T) {
	const password = "from which the members derive their secret"

	for _, c := range []struct {
		name     string
		was      string // the placement of the lone node
		becomes  string
		seeds    string // their placement
		password string // the lone node's new one
		want     error
	}{
		{"sharded seeds", ring.NameRing, ring.NameUnsharded, ring.NameRing, password, errs.ErrMismatch},
		{"unsharded seeds", ring.NameUnsharded, ring.NameRing, ring.NameUnsharded, password, errs.ErrMismatch},
		{"another password", ring.NameRing, ring.NameUnsharded, ring.NameUnsharded, "a wrong one", errs.ErrAuth},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			simulate(t, func(t *testing.T, s *Sim) {
				withPlacement(s, dir, c.was)
				s.Add("a")
				storeOfAllKinds(t, s, "a")
				s.Stop("a")

				withPlacement(s, dir, c.seeds)
				seed := s.Open("b", func(o *node.Options) { o.Password = password })
				if err := seed.Node.Start(t.Context()); err != nil {
					t.Fatal(err)
				}

				o := node.Options{ID: topology.NodeID{'a'}, Host: "a", Port: 7001, Dialer: s.Net.Dialer("a")}
				o.MaxMemory = 64 << 20
				o.ClusterName = "test"
				o.Password = c.password
				o.Discovery = fixed{"a:7001", "b:7001", "absent:7001"}
				withPlacement(s, dir, c.becomes)
				s.Change(&o)

				file := filepath.Join(o.DataDir, "ringcache-"+o.ID.String()+".arena")
				before, err := os.ReadFile(file)
				if err != nil {
					t.Fatal(err)
				}

				n, err := node.Open(o)
				if err == nil {
					_ = n.Close()
				}
				if !errors.Is(err, c.want) {
					t.Errorf("want the seed's refusal, %v; got %v", c.want, err)
				}
				if after, _ := os.ReadFile(file); !bytes.Equal(before, after) {
					t.Error("want the warm file as it was")
				}
			})
		})
	}
}

// With the same list of seeds everywhere, the node that is converted names some that do not run yet, or have just started.
func TestLoneNodeIsConvertedUnlessASeedRefusesIt(t *testing.T) {
	for _, seedRuns := range []bool{false, true} {
		dir := t.TempDir()
		simulate(t, func(t *testing.T, s *Sim) {
			withPlacement(s, dir, ring.NameRing)
			s.Add("a")
			storeOfAllKinds(t, s, "a")
			s.Stop("a")

			withPlacement(s, dir, ring.NameUnsharded)
			if seedRuns {
				s.Add("b")
			}
			s.Add("a", "a", "b")
			s.Settled()

			wantAllKinds(t, s, "a", fmt.Sprint("beside a seed that runs: ", seedRuns))
		})
	}
}

func TestListOfChangesEndsOnceAReplicaIsBack(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		withPlacement(s, dir, ring.NameUnsharded)
		s.Add("a")
		s.Add("b", "a")
		s.Settled()

		s.Stop("b")
		s.Add("b", "a")
		s.Settled()
		time.Sleep(time.Minute)
		storeOfAllKinds(t, s, "a")

		info, _ := s.Follow(3, "a", "INFO", "everything")
		if !strings.Contains(info.Text(), "ringcache_changelog_keys:0\r\n") {
			t.Error("changed keys are listed although nobody is away, want none")
		}
	})
}
