package control

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/feature"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

const (
	// GatherWait bounds a question to all members, gatherParallel how many are
	// asked at a time.
	GatherWait     = 800 * time.Millisecond
	gatherParallel = 32
	// ProbeWait is how long a member tries to reach the others for a status.
	ProbeWait = 600 * time.Millisecond
)

// askMember sends RC.RING to a member. This node answers itself without a connection.
func (s *Service) askMember(m *topology.Member, args ...string) (resp.Value, error) {
	return s.askWithin(s.o.Conns, GatherWait, m, args...)
}

func (s *Service) askWithin(conns *respclient.Peers, wait time.Duration, m *topology.Member, args ...string) (resp.Value, error) {
	if m.ID == s.o.ID {
		var w resp.Writer
		reply, err := s.answerPeer(args[0], args[1:])
		Write(&w, reply, err)
		v, _, err := new(resp.ReplyParser).Next(w.Buf, nil)
		return v, err
	}
	if conns == nil {
		return resp.Value{}, fmt.Errorf("%w: this node has no connections to others", errs.ErrUnavailable)
	}
	ctx, cancel := context.WithTimeout(s.ctx, wait)
	defer cancel()
	question := resp.AppendCommandStrings(nil, append([]string{"RC.RING"}, args...)...)
	reply, err := conns.Do(ctx, m.Addr(), question)

	// Each lane pauses by itself after a failed dial. A member that the status has just reached must take orders too.
	var failure *respclient.Error
	if conns != s.o.Probes && s.o.Probes != nil && errors.As(err, &failure) && !failure.Sent && ctx.Err() == nil {
		reply, err = s.o.Probes.Do(ctx, m.Addr(), question)
	}

	if args[0] == "AS" && feature.UnknownQuestion(reply.Text(), "AS") { // an earlier release
		return s.askMember(m, args[2:]...)
	}
	return reply, err
}

// gather asks all members and returns their answers in the order of the View; nil for
// a member that gave none, or an error.
func (s *Service) gather(v *topology.View, args ...string) []*resp.Value {
	return s.gatherWithin(s.o.Conns, GatherWait, v, args...)
}

func (s *Service) gatherWithin(conns *respclient.Peers, wait time.Duration, v *topology.View, args ...string) []*resp.Value {
	out := make([]*resp.Value, v.Len())
	peer.ForEach(v.Members(), gatherParallel, func(i int, m *topology.Member) {
		reply, err := s.askWithin(conns, wait, m, args...)
		if err = errors.Join(err, reply.Err()); err != nil {
			s.o.Logger.Debug("a member does not answer", "peer", m.Addr(), "what", args[0], "error", err)
			return
		}
		out[i] = &reply
	})
	return out
}

// passOn sends an order to the member that it concerns: only a node changes its own entry.
func (s *Service) passOn(name string, args ...string) (any, error) {
	m, err := controlapi.FindMember(s.node.View(), name)
	if err != nil {
		return nil, err
	}
	reply, err := s.askMember(m, args...)
	if err != nil {
		return nil, replyError("RCUNAVAILABLE the node at " + m.Addr() + " did not answer: " + err.Error())
	}
	return reply, nil
}

// answerPeer answers RC.RING <what> [<arg> ...]: this node's part of a RING command.
// AS <user> before it names who gave the order.
func (s *Service) answerPeer(what string, args []string) (any, error) {
	user := ""
	if what == "AS" && len(args) > 1 {
		user, what, args = args[0], args[1], args[2:]
	}
	switch {
	case what == "FIGURES":
		return s.figures(len(args) > 0), nil
	case s.topics[what] != nil:
		return s.topics[what](args)
	case what == "CHANGES":
		return s.OwnChanges(), nil
	case what == "ADMIN":
		return s.Admin(), nil
	case what == "SPENT" && len(args) == 2:
		l, _ := s.listener()
		return l.Spent != nil && l.Spent(args[0], args[1] == "true"), nil
	case what == "LOGS":
		return s.ownLogs(), nil
	case what == "CURVE":
		return s.ownCurve(), nil
	case what == "CELLS":
		return string(s.packCells()), nil
	case what == "SLOTS":
		return string(s.packSlots()), nil
	case what == "WEIGHT" && len(args) == 1:
		return nil, s.setWeight(user, args[0])
	case what == "WHY" && len(args) == 1:
		return s.o.Inspector.Inspect([]byte(args[0])), nil
	case what == "WINDOW" && len(args) >= 2:
		return s.windowFromPeer(args[0], args[1])
	case what == "DRAIN":
		return nil, s.drain(user)
	case what == "TRUST":
		return s.trust(user), nil
	case what == "MIGRATE" && len(args) > 0:
		return nil, s.migrate(user, args)
	case (what == "FREEZE" || what == "PREPARE" || what == "THAW" || what == "STOP") && len(args) == 2:
		return s.stopPhase(user, what, args[0], args[1]), nil
	case what == "GOODBYE" && len(args) >= 2:
		s.goodbyes.add(goodbye{process: args[0], forGood: args[1] == "true"})
		return nil, nil
	case what == "RESTARTS" && len(args) == 1:
		return nil, s.noteRestartOrder(user, args[0])
	case what == "LOSS" && len(args) == 2:
		m, _ := controlapi.FindMember(s.node.View(), args[0]) // if it is gone, the event is about the cluster
		e := event.New(event.Loss, args[1])
		e.Text = args[1] // in full
		s.record(m, e)
		return nil, nil
	}
	return nil, fmt.Errorf("this node does not know RC.RING %.32s", what)
}

// ReportLoss puts what this node's drain leaves behind into the events of all members.
func (s *Service) ReportLoss(text string) { s.gather(s.node.View(), "LOSS", s.o.ID.String(), text) }

// drain does what SIGTERM does.
func (s *Service) drain(user string) error {
	switch {
	case s.o.Shutdown == nil:
		return errors.New("this node belongs to another program, which has to drain it")
	case s.node.State().Standalone:
		return errors.New("this node stands alone: there is nobody to take its slots over")
	}
	s.Record(event.New(event.Drain).By(user))
	s.o.Logger.Info("drain requested by a client")
	s.removed.Store(true)
	s.o.Shutdown("RING DRAIN")
	return nil
}
