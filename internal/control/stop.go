package control

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/event"
	"github.com/ringcache/ringcache/internal/operate"
)

// freezeLimit is how long a member waits for the second phase of a stop.
const freezeLimit = 10 * time.Second

// freeze is the first phase of the stop of a whole cluster: the node refuses
// writes, is not ready and hands nothing over.
type freeze struct {
	on atomic.Bool // token != ""

	mu        sync.Mutex
	token     string // names the stop
	committed bool
}

// Frozen reports whether the cluster is about to stop.
func (s *Service) Frozen() bool { return s.freeze.on.Load() }

// stop answers STOP KEEP|DISCARD with the number of members that stop.
func (s *Service) stop(user, mode string) (int, error) {
	v, token := s.node.View(), rand.Text()
	if mode != "KEEP" && mode != "DISCARD" {
		return 0, errSyntax
	}
	phase := func(what, arg string) (faults []string) {
		for i, reply := range s.gather(v, "AS", user, what, token, arg) {
			if reply == nil {
				faults = append(faults, v.Member(i).Addr()+" does not answer")
			} else if reply.Text() != "" {
				faults = append(faults, v.Member(i).Addr()+" "+reply.Text())
			}
		}
		return faults
	}
	faults := operate.StopObstacles(s.Nodes(), mode == "KEEP")
	if faults == nil {
		if faults = phase("FREEZE", hex(v.Hash())); faults != nil {
			phase("THAW", "") // a member that misses it thaws after freezeLimit
		}
	}
	if faults != nil {
		return 0, errors.New("nothing was stopped: " + strings.Join(faults, "; "))
	}
	if faults = phase("STOP", mode); faults != nil {
		return 0, errors.New("the others stop, but these may need SHUTDOWN SAVE: " + strings.Join(faults, "; "))
	}
	return v.Len(), nil
}

// stopPhase does this node's part of FREEZE <token> <view>, THAW <token> or STOP
// <token> <mode>, or returns why not.
func (s *Service) stopPhase(user, what, token, arg string) (refusal string) {
	f := &s.freeze
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case what == "FREEZE" && (f.token != "" || s.node.State().Draining):
		return "is stopping already"
	case what == "FREEZE" && s.o.Shutdown == nil:
		return "belongs to another program, which has to end it"
	case what == "FREEZE" && arg != hex(s.node.View().Hash()):
		return "has another view of the members"
	case what == "FREEZE":
		f.token = token
		s.warn(event.New(event.Stopping).By(user))
		s.after(freezeLimit, func() { s.stopPhase("", "THAW", token, "") })
	case f.token != token || f.committed:
		return "has given this stop up"
	case what == "THAW":
		f.token = ""
		s.warn(event.New(event.StopCancelled))
	default:
		f.committed = true
		if s.node.Stay(); arg != "KEEP" {
			s.node.ForgetEntries()
		}
		// Not before all have been told, or they would take this node's slots over.
		s.after(GatherWait, func() { s.o.Shutdown("RING STOP") })
	}
	f.on.Store(f.token != "")
	return ""
}

// after calls f after d, unless the node is closed before.
func (s *Service) after(d time.Duration, f func()) {
	t := time.AfterFunc(d, f)
	context.AfterFunc(s.ctx, func() { t.Stop() })
}
