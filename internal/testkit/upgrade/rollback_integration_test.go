//go:build integration

package upgrade

import (
	"testing"
)

func (s *stored) startAll(binary string) {
	for i := range s.nodes {
		s.start(i, binary)
	}
	s.healthy(0, len(s.nodes))
}

// oneByOne restarts the nodes in turn. Keys change while each is away.
func (s *stored) oneByOne(binary string, stop func(i int)) {
	for i := range s.nodes {
		other := (i + 1) % len(s.nodes)
		stop(i)
		s.healthy(other, len(s.nodes)-1)
		s.change(other)
		s.start(i, binary)
		s.healthy(other, len(s.nodes))
		s.check(other)
	}
}

func (s *stored) bySIGTERM(binary string) {
	s.oneByOne(binary, func(i int) { must(s.t, s.nodes[i].Term(s.t.Context(), limit)) })
}

func (s *stored) byShutdownSave(binary string) {
	s.oneByOne(binary, func(i int) {
		v, err := ask(s.t.Context(), s.addrs[i], "SHUTDOWN", "SAVE")
		if err == nil { // success closes the connection
			s.t.Fatalf("SHUTDOWN SAVE answers %s", v.Text())
		}
		s.exited(i)
	})
}

func (s *stored) byClusterStop(binary string) {
	s.change(0)
	cluster(s.t, current, s.addrs[0], "stop", "--keep")
	for i := range s.nodes {
		s.exited(i)
	}
	s.startAll(binary)
	s.check(0)
}

func TestUpgradeAndRollbackKeepEveryKeyAndReviveNone(t *testing.T) {
	t.Parallel() // most of it is waiting

	old := oldBinary(t)
	for name, restart := range map[string]func(*stored, string){
		"SIGTERM": (*stored).bySIGTERM, "SHUTDOWN SAVE": (*stored).byShutdownSave, "cluster stop": (*stored).byClusterStop,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := &stored{t: t, want: map[string][]byte{}}
			for i := range s.nodes {
				s.addrs[i], s.dirs[i] = freeAddr(t), t.TempDir()
			}
			s.startAll(old)
			s.change(0)
			restart(s, current)
			restart(s, old)
		})
	}
}
