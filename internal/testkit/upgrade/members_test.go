package upgrade

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// stored is a cluster of three processes with data directories, and what it must hold.
type stored struct {
	t     *testing.T
	addrs [3]string
	dirs  [3]string
	nodes [3]*proc.Process
	want  map[string][]byte
	round int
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
