package upgrade

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// lastUnverified is the last release that serves warm files without verifying them.
const lastUnverified = "c39995a"

// stored is a cluster of three processes with data directories, and what it must hold.
type stored struct {
	t     *testing.T
	addrs [3]string
	dirs  [3]string
	nodes [3]*proc.Process
	want  map[string][]byte
	round int
}

func (s *stored) start(i int, binary string) {
	s.nodes[i] = serve(s.t, binary, s.addrs[i], "--data-dir", s.dirs[i], "--seeds", strings.Join(s.addrs[:], ","),
		"--cluster-secret", clusterSecret, "--join-steps", "1", "--loops", "1")
}

func (s *stored) startAll(binary string) {
	for i := range s.nodes {
		s.start(i, binary)
	}
	s.healthy(0, len(s.nodes))
}

func (s *stored) healthy(asked, members int) {
	cluster(s.t, current, s.addrs[asked], "wait", "--healthy", "--nodes", fmt.Sprint(members), "--timeout", limit.String())
}

func (s *stored) exited(i int) {
	ctx, cancel := context.WithTimeout(s.t.Context(), limit)
	defer cancel()
	must(s.t, s.nodes[i].Wait(ctx))
}

// change writes and deletes other keys each time.
func (s *stored) change(asked int) {
	c := connect(s.t, s.addrs[asked])
	defer c.Close()
	s.round++
	change(s.t, c, s.want, s.round)
}

// check wants every key with its latest value, and no deleted one. A warm file may be verified a
// moment after its node serves.
func (s *stored) check(asked int) {
	must(s.t, proc.Poll(s.t.Context(), limit, func(context.Context) error {
		for _, addr := range s.addrs {
			info := reply(s.t, addr, "INFO", "everything").Text()
			if strings.Contains(info, "ringcache_withheld_slots:") && !strings.Contains(info, "ringcache_withheld_slots:0") {
				return fmt.Errorf("%s withholds entries", addr)
			}
		}
		return nil
	}))
	c := connect(s.t, s.addrs[asked])
	defer c.Close()
	holds(s.t, c, s.want)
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
	fromLatestAnd(t, lastUnverified, upgradeAndRollBack)
}

func upgradeAndRollBack(t *testing.T, old string) {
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
