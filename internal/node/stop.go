package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/cluster/transfer"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// Drain hands every slot and its entries over to the other members and leaves the cluster; see
// rebalance.Stepper.Drain. Requests are answered all the while. Call Close afterwards: what
// nobody has taken, or had room for, then goes to the warm file.
func (n *Node) Drain(ctx context.Context) error {
	began := time.Now()
	n.twins.AwaitTwins(ctx)
	if n.Staying() && !n.control.Frozen() && !n.steps.Hurried() {
		n.steps.Stop()
		n.finishMoves(ctx)
	}
	if n.membership() == nil || n.superseded.Load() || n.Staying() || n.control.Frozen() || n.draining.Swap(true) {
		return nil
	}
	n.redirects.drainBegan.note()
	n.steps.Stop()
	if n.View().Len() == 1 { // the entries may stay for the next start
		return n.membership().Leave(ctx)
	}
	n.copies.endWaits()
	n.log.Info("leaving: the other members take the slots over")
	n.handedOver.Store(true)
	n.makeRoomToDrain()
	// A node that was removed for good lends nothing: what the others refuse would be lost to them.
	lends := n.savesEntries() && !n.control.Removed()
	if n.savesEntries() {
		n.barrier.With(func(b *handoff.Barrier) { b.Keep(lends) })
	}
	n.control.AnnounceRemoval()
	why, err := n.steps.Drain(ctx)
	if err == nil {
		handedAll := n.transfer.Figures().Exported == 0
		n.copies.awaitSuccessors(ctx, began)
		n.linger(ctx, began, lends)
		if handedAll {
			awaitLateExports(ctx, n, began)
		}
	}
	if !lends {
		n.reportLoss(ctx, why)
	}
	n.barrier.Retire() // an owner that has not asked for its slots by now finds nobody to ask
	n.twins.Leave()
	n.control.SayGoodbye()
	if err = errors.Join(err, n.membership().Leave(ctx)); err == nil {
		n.log.Info("left the cluster")
	}
	return err
}

// awaitLateExports is for an owner that fails at the end of this node's drain. Its successor may choose the copies
// here over its own, and would lose all that it has not fetched.
func awaitLateExports(ctx context.Context, n *Node, drainBegan time.Time) {
	ctx, cancel := context.WithDeadline(ctx, drainBegan.Add(n.o.DrainLimit()))
	defer cancel()

	for (n.transfer.Figures().Exported > 0) && !n.steps.Hurried() {
		if !await.Sleep(ctx, standingPoll) {
			return
		}
	}
}

// awaitDropped is membership.Options.AwaitDropped. Gossip cannot tell who has heard, so it would go on for most of a second.
func (n *Node) awaitDropped(ctx context.Context) bool {
	ask := resp.AppendCommandStrings(nil, "RC.TENURE", strconv.FormatUint(n.boot, 10))
	hasDropped := func(m *topology.Member) bool {
		tenure, err := n.conns.Lane(peer.Control).Do(ctx, m.Addr(), ask)
		return err == nil && tenure.Kind == resp.Integer && tenure.Int == 0
	}

	for _, m := range n.View().Members() {
		for m.ID != n.id && !hasDropped(&m) {
			if !await.Sleep(ctx, standingPoll) {
				return false
			}
		}
	}

	// Nodes that leave together need that time to hear of each other, also after one has left the View. Else
	// one's end would pass for a failure, and the other's file could not be ordered against its later writes.
	p := n.pub.Load()
	leavesToo := func(m topology.Member) bool { return m.ID != n.id && m.State == topology.Draining }

	return len(p.departed) == 0 && !slices.ContainsFunc(p.view.Members(), leavesToo)
}

// reportLoss names what a drain leaves behind, also in the events of the other members.
func (n *Node) reportLoss(ctx context.Context, why string) {
	keys := n.eng.Stats().ServedKeys
	for _, c := range n.transfer.Changes() {
		if c.Kind == transfer.Exporting {
			keys += int64(c.LeftKeys)
		}
	}
	if keys == 0 {
		return
	}
	text := fmt.Sprintf("left without handing over %d keys: %s", keys, why)
	if n.o.Replicas > 0 {
		text += "; only those without a replica are lost"
	}
	n.log.Warn(text, "keys", keys)
	if ctx.Err() == nil {
		n.control.ReportLoss(text)
	}
}

// finishMoves gives entries that are on their way ten seconds to arrive: no warm file holds them.
// Afterwards the node asks for no more slots.
func (n *Node) finishMoves(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	end, _ := ctx.Deadline()
	n.transfer.SetDeadline(end)
	defer n.transfer.SetDeadline(time.Time{})
	for {
		resume := n.barrier.Pause(ctx)
		if f := n.transfer.Figures(); f.Windows+f.Exported == 0 || ctx.Err() != nil {
			return
		}
		resume()
		await.Sleep(ctx, 50*time.Millisecond)
	}
}

// shutdownCommand executes SHUTDOWN [NOSAVE|SAVE] [NOW] [FORCE] [ABORT]. By itself it drains, like
// SIGTERM. NOW hands the slots over without their entries. SAVE hands nothing over and keeps the
// entries in the warm file; NOSAVE keeps none. As in Redis, success closes the connection.
func (n *Node) shutdownCommand(s Session, _ *command.Command, args [][]byte, w *resp.Writer) {
	seen := map[string]bool{}
	for _, a := range args[1:] {
		word := strings.ToLower(string(a))
		switch word {
		case "nosave", "save", "now", "force", "abort":
			seen[word] = true
		default:
			w.Error("ERR syntax error")
			return
		}
	}
	switch {
	case seen["abort"] && len(seen) > 1, seen["save"] && seen["nosave"]:
		w.Error("ERR syntax error")
	case seen["abort"]:
		w.Error("ERR No shutdown in progress.")
	case n.o.OnShutdown == nil:
		w.Error("ERR this node belongs to another program, which has to end it")
	case seen["save"] && n.o.Engine.File == "":
		w.Error("ERR there is no file to save the entries in: set data-dir or warm-dir")
	case seen["save"] && !seen["force"] && n.refusesSave(w):
	default:
		if seen["save"] {
			n.Stay()
		}
		if seen["now"] {
			n.steps.Hurry()
		}
		if seen["nosave"] {
			n.ForgetEntries()
		}
		n.log.Info("shutdown requested by a client")
		n.Record(event.New(event.Shutdown).By(s.UserName()))
		s.CloseAfterReply()
		n.shutdown("SHUTDOWN")
		if seen["save"] {
			n.reportSave(w)
		}
	}
}
