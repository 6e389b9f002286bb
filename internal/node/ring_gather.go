package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/errs"
	"github.com/ringcache/ringcache/internal/membership"
	"github.com/ringcache/ringcache/internal/operate"
	"github.com/ringcache/ringcache/internal/resp"
	"github.com/ringcache/ringcache/internal/ring"
	"github.com/ringcache/ringcache/internal/topology"
)

const (
	// gatherWait bounds a question to all members, gatherParallel how many are
	// asked at a time.
	gatherWait     = 800 * time.Millisecond
	gatherParallel = 32
)

// askMember sends RC.RING to a member. Links are those of messages, so that nothing
// of it stands before a RELEASE.
func (n *Node) askMember(ctx context.Context, m *topology.Member, args ...string) (resp.Value, error) {
	if n.casts.links == nil {
		return resp.Value{}, fmt.Errorf("%w: this node has no links to others", errs.ErrUnavailable)
	}
	ctx, cancel := context.WithTimeout(ctx, gatherWait)
	defer cancel()
	return n.casts.links.Do(ctx, m.Addr(), resp.AppendCommandStrings(nil, append([]string{"RC.RING"}, args...)...))
}

// gather asks all members, this node too, and gives what each has answered, by its
// index in the View; nil for those that have not. It takes gatherWait at most for
// gatherParallel members.
func (n *Node) gather(v *topology.View, args ...string) []*resp.Value {
	out := make([]*resp.Value, v.Len())
	var wg sync.WaitGroup
	room := make(chan struct{}, gatherParallel)
	for i := range out {
		m := v.Member(i)
		if m.ID == n.id {
			wg.Go(func() { out[i] = n.askSelf(args) }) // ends within gatherWait
			continue
		}
		room <- struct{}{}
		wg.Go(func() { // ends with the answer, or after gatherWait
			defer func() { <-room }()
			reply, err := n.askMember(n.ctx, m, args...)
			if err = errors.Join(err, reply.Err()); err != nil {
				n.log.Debug("a member does not answer", "peer", m.Addr(), "what", args[0], "error", err)
				return
			}
			out[i] = &reply
		})
	}
	wg.Wait()
	return out
}

// askSelf answers as ringForPeer answers others.
func (n *Node) askSelf(args []string) *resp.Value {
	raw := [][]byte{[]byte("RC.RING")}
	for _, a := range args {
		raw = append(raw, []byte(a))
	}
	var w resp.Writer
	n.ringForPeer(raw, &w)
	var p resp.ReplyParser
	v, _, err := p.Next(w.Buf, nil)
	if err != nil || v.Err() != nil {
		return nil
	}
	return &v
}

// ringForPeer answers RC.RING <what> [<args>]: what this node knows of itself, and
// what only it may do to its own entry.
func (n *Node) ringForPeer(args [][]byte, w *resp.Writer) {
	switch what := string(args[1]); {
	case what == "FIGURES":
		f := n.figures()
		f.DrainLimitMS, f.KeepsEntries, f.CopiesMissing = max(n.o.Steps.DrainTimeout.Milliseconds(), 1), n.o.Engine.File != "", n.copiesMissing()
		if len(args) > 2 {
			f.Unreached = prober{n}.unreached()
		}
		operate.Write(w, f)
	case (what == "FREEZE" || what == "THAW" || what == "STOP") && len(args) == 4:
		w.BulkString(n.stopPhase(what, string(args[2]), string(args[3])))
	case what == "LOSS" && len(args) == 4:
		m, _ := n.member(string(args[2])) // if it is gone, the event is about the cluster
		n.events.add(n.clock.millis(), operate.EventLoss, m, string(args[3]))
		w.Simple("OK")
	case what == "CHANGES":
		operate.Write(w, n.ownChanges())
	case what == "SLOTS":
		w.Bulk(n.packSlots())
	case what == "WEIGHT" && len(args) == 3:
		n.weightForPeer(args[2], w)
	case what == "DRAIN":
		n.drainForPeer(w)
	case what == "MIGRATE" && len(args) > 2:
		n.migrateForPeer(args[2:], w)
	default:
		w.Error("ERR this node does not know RC.RING " + what[:min(len(what), 32)])
	}
}

func (n *Node) weightForPeer(text []byte, w *resp.Writer) {
	weight, err := operate.ParseWeight(text)
	if err == nil {
		err = n.SetWeight(weight) // in steps
	}
	if err != nil {
		w.Error("ERR " + err.Error())
		return
	}
	n.log.Info("weight set by a client", "weight", weight)
	w.Simple("OK")
}

// drainForPeer begins what SIGTERM begins; the node is gone from the Views when it
// is done.
func (n *Node) drainForPeer(w *resp.Writer) {
	switch {
	case n.o.OnShutdown == nil:
		w.Error("ERR this node belongs to another program, which has to drain it")
		return
	case n.membership() == nil:
		w.Error("ERR this node stands alone: there is nobody to take its slots over")
		return
	}
	self := n.selfMember()
	n.events.add(n.clock.millis(), "drain", &self, "is asked to hand everything over and leave")
	n.log.Info("drain requested by a client")
	n.shutdown("RING DRAIN")
	w.Simple("OK")
}

// packSlots lists the served slots with what they hold.
func (n *Node) packSlots() (out []byte) {
	for slot := range uint16(ring.Slots) {
		if n.eng.Serving(slot) {
			st := n.eng.SlotStats(slot)
			out = operate.AppendSlot(out, slot, st.Keys, st.Bytes)
		}
	}
	return out
}

func (n *Node) slotsOfAll(v *topology.View) *operate.SlotContents {
	return operate.ReadSlots(v, n.gather(v, "SLOTS"))
}

// ringNodes lists all members, in the order of the View. With "REACH" each also
// tries its links to the others.
func (n *Node) ringNodes(words ...string) []operate.Node {
	p := n.pub.Load()
	v := p.view
	answers := n.gather(v, append([]string{"FIGURES"}, words...)...)
	total := 0.0
	for _, m := range v.Members() {
		total += m.PresentWeight()
	}
	nodes := []operate.Node{}
	for i, reply := range answers {
		m := v.Member(i)
		e := operate.Node{ID: m.ID.String(), Addr: m.Addr(), Zone: m.Zone, Self: m.ID == n.id, State: m.State.String(),
			Health: membership.Alive.String(), Degraded: "no", Weight: m.Weight, OldWeight: m.Weight, Progress: m.Progress, Slots: v.OwnedBy(i)}
		if m.Weighing() {
			e.OldWeight = m.OldWeight
		}
		if peer := p.peer(m.ID); peer != nil {
			e.Health, e.Degraded, e.RTTUs = healthWord(peer), degradedWord(peer), peer.RTT.Microseconds()
		}
		if fair := ring.Slots * m.PresentWeight(); fair > 0 {
			e.Share = float64(e.Slots) * total / fair
		}
		e.Answers = reply != nil && operate.Read(*reply, &e.Figures) == nil
		nodes = append(nodes, e)
	}
	return nodes
}

// ringStatus sums the members up.
func (n *Node) ringStatus() operate.Status {
	p := n.pub.Load()
	nodes := n.ringNodes("REACH")
	s := operate.Status{Cluster: n.o.Cluster, View: viewHash(p.view), Epoch: int64(p.view.Epoch()), SlotsOwned: p.view.Owned()}
	records, digest := n.pins.now()
	s.Pins = len(pinned(records, ""))
	s.Judge(nodes, fmt.Sprintf("%016x", digest))
	s.Recall(nodes, n.events.since(0, maxEvents), n.clock.millis())
	return s
}

// ringChanges lists the changes of all members that answer.
func (n *Node) ringChanges() []operate.Change {
	v := n.View()
	out := []operate.Change{}
	for _, reply := range n.gather(v, "CHANGES") {
		var list []operate.Change
		if reply != nil && operate.Read(*reply, &list) == nil {
			out = append(out, list...)
		}
	}
	slices.SortStableFunc(out, func(a, b operate.Change) int { return cmp.Compare(a.BeganMS, b.BeganMS) })
	return out
}

// ringSlots answers SLOTS [first [last]].
func (n *Node) ringSlots(args [][]byte, w *resp.Writer) {
	first, last := int64(0), int64(ring.Slots-1)
	ok1, ok2 := true, true
	switch len(args) {
	case 0:
	case 1:
		first, ok1 = resp.ParseInt(args[0])
		last = first
	case 2:
		first, ok1 = resp.ParseInt(args[0])
		last, ok2 = resp.ParseInt(args[1])
	default:
		w.Error(errSyntax)
		return
	}
	if !ok1 || !ok2 || !validSlot(first) || !validSlot(last) || first > last {
		w.Error(errBadSlot)
		return
	}
	v := n.View()
	all := n.slotsOfAll(v)
	records, _ := n.pins.now()
	pins := map[uint16]bool{}
	for _, s := range pinned(records, "") {
		pins[s] = true
	}
	operate.Write(w, all.Ranges(v, uint16(first), uint16(last), pins))
}
