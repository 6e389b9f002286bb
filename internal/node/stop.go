package node

import (
	"context"
	"crypto/rand"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/command"
	"github.com/ringcache/ringcache/internal/operate"
	"github.com/ringcache/ringcache/internal/resp"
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

// Refuses answers a command with an error, and says so, if it may write while the
// cluster stops.
func (n *Node) Refuses(cmd *command.Command, w *resp.Writer) bool {
	return n.freeze.on.Load() && refuseWrite(cmd, w)
}

func refuseWrite(cmd *command.Command, w *resp.Writer) bool {
	write := cmd.Flags.Has(command.Write) && !cmd.Flags.Has(command.Internal) || cmd.ID == command.Eval || cmd.ID == command.EvalSHA
	if write {
		w.Error("CLUSTERDOWN The cluster is stopping and only accepts read commands")
	}
	return write
}

// ringStop answers STOP KEEP|DISCARD with the number of members that stop.
func (n *Node) ringStop(word []byte, w *resp.Writer) {
	mode, v, token := strings.ToUpper(string(word)), n.View(), rand.Text()
	if mode != "KEEP" && mode != "DISCARD" {
		w.Error(errSyntax)
		return
	}
	phase := func(what, arg string) (faults []string) {
		for i, reply := range n.gather(v, what, token, arg) {
			if reply == nil {
				faults = append(faults, v.Member(i).Addr()+" does not answer")
			} else if reply.Text() != "" {
				faults = append(faults, v.Member(i).Addr()+" "+reply.Text())
			}
		}
		return faults
	}
	faults := operate.StopObstacles(n.ringNodes(), mode == "KEEP")
	if faults == nil {
		if faults = phase("FREEZE", viewHash(v)); faults != nil {
			phase("THAW", "") // who misses it thaws after freezeLimit
		}
	}
	if faults != nil {
		w.Error("ERR nothing was stopped: " + strings.Join(faults, "; "))
	} else if faults = phase("STOP", mode); faults != nil {
		w.Error("ERR the others stop, but these may need SHUTDOWN SAVE: " + strings.Join(faults, "; "))
	} else {
		w.Int(int64(v.Len()))
	}
}

// stopPhase does this node's part of FREEZE <token> <view>, THAW <token> or STOP
// <token> <mode>, or returns why not.
func (n *Node) stopPhase(what, token, arg string) (refusal string) {
	f := &n.freeze
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case what == "FREEZE" && (f.token != "" || n.draining.Load()):
		return "is stopping already"
	case what == "FREEZE" && n.o.OnShutdown == nil:
		return "belongs to another program, which has to end it"
	case what == "FREEZE" && arg != viewHash(n.View()):
		return "has another view of the members"
	case what == "FREEZE":
		f.token = token
		n.tell("stop", "the cluster is about to stop: writes are refused")
		n.after(freezeLimit, func() { n.stopPhase("THAW", token, "") })
	case f.token != token || f.committed:
		return "has given this stop up"
	case what == "THAW":
		f.token = ""
		n.tell("stop", "the stop of the cluster is called off: writes are accepted again")
	default:
		f.committed = true
		if n.Stay(); arg != "KEEP" {
			n.ForgetEntries()
		}
		// Not before all have been told, or they would take this node's slots over.
		n.after(gatherWait, func() { n.shutdown("RING STOP") })
	}
	f.on.Store(f.token != "")
	return ""
}

// after calls f after d, unless the node is closed before.
func (n *Node) after(d time.Duration, f func()) {
	t := time.AfterFunc(d, f)
	context.AfterFunc(n.ctx, func() { t.Stop() })
}
