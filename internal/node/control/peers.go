package control

import (
	"errors"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/node/missreason"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// This file lists what members ask each other for a RING command, and answers this node's part.

// ProbeWait is how long a member tries to reach the others for a status.
const ProbeWait = 600 * time.Millisecond

// The questions, which leave the cluster as it is.
var (
	// With any word after FIGURES, the member also tries its connections.
	figuresTopic = peer.Topic[[]string, controlapi.Figures]{Name: "FIGURES"}
	reachTopic   = peer.Topic[string, controlapi.Figures]{Name: figuresTopic.Name, Wait: 2 * ProbeWait, Route: peer.Probing}

	changesTopic  = peer.Topic[peer.None, []controlapi.Change]{Name: "CHANGES"}
	adminTopic    = peer.Topic[peer.None, controlapi.Admin]{Name: "ADMIN"}
	logsTopic     = peer.Topic[peer.None, []controlapi.Logged]{Name: "LOGS"}
	commandsTopic = peer.Topic[peer.None, []controlapi.CommandStats]{Name: "COMMANDS"}
	curveTopic    = peer.Topic[peer.None, controlapi.NodeCurve]{Name: "CURVE"}
	cellsTopic    = peer.Topic[peer.None, string]{Name: "CELLS"}
	slotsTopic    = peer.Topic[peer.None, string]{Name: "SLOTS"}
	maxValueTopic = peer.Topic[peer.None, valueRoom]{Name: "MAXVALUE"}
	whyTopic      = peer.Topic[string, missreason.Evidence]{Name: "WHY"}
)

// The orders and announcements.
var (
	spentTopic    = peer.Topic[ticketUse, bool]{Name: "SPENT"}
	weightTopic   = peer.Topic[weightOrder, peer.None]{Name: "WEIGHT"}
	drainTopic    = peer.Topic[peer.Author, peer.None]{Name: "DRAIN"}
	trustTopic    = peer.Topic[peer.Author, int]{Name: "TRUST"}
	migrateTopic  = peer.Topic[migrateOrder, peer.None]{Name: "MIGRATE"}
	goodbyeTopic  = peer.Topic[goodbyeNotice, peer.None]{Name: "GOODBYE"}
	restartsTopic = peer.Topic[restartNotice, peer.None]{Name: "RESTARTS"}
	lossTopic     = peer.Topic[lossNotice, peer.None]{Name: "LOSS"}

	// The answer to WINDOW depends on the phase.
	windowTopic       = peer.Topic[windowOrder, any]{Name: "WINDOW"}
	windowPhaseTopic  = peer.Topic[windowOrder, peer.None]{Name: windowTopic.Name}
	windowStatusTopic = peer.Topic[windowOrder, controlapi.Window]{Name: windowTopic.Name}
)

// stopTopic returns the topic of one phase of a stop. The answer is the member's refusal, or "".
func stopTopic(phase string) peer.Topic[stopOrder, string] {
	return peer.Topic[stopOrder, string]{Name: phase}
}

type (
	ticketUse struct {
		ID    string
		Spend bool
	}
	weightOrder struct {
		By     peer.Author
		Weight string
	}
	migrateOrder struct {
		By    peer.Author
		Verb  string
		Rates []string
	}
	stopOrder struct {
		By         peer.Author
		Token, Arg string
	}
	windowOrder struct {
		Phase string
		ID    int64
	}
	goodbyeNotice struct {
		Process string
		ForGood bool
	}
	restartNotice struct {
		By   peer.Author
		Node string
	}
	lossNotice struct{ Node, Text string }
)

func (s *Service) handleQuestions(ms *peer.Members) {
	changesTopic.Report(ms, s.OwnChanges)
	adminTopic.Report(ms, s.Admin)
	logsTopic.Report(ms, s.ownLogs)
	commandsTopic.Report(ms, s.ownCommands)
	curveTopic.Report(ms, s.ownCurve)
	maxValueTopic.Report(ms, s.ownValueRoom)
	ratesTopic.Report(ms, s.obeyedRates)
	cellsTopic.Report(ms, func() string { return string(s.packCells()) })
	slotsTopic.Report(ms, func() string { return string(s.packSlots()) })
	figuresTopic.Handle(ms, func(words []string) (controlapi.Figures, error) { return s.figures(len(words) > 0), nil })
	whyTopic.Handle(ms, func(name string) (missreason.Evidence, error) { return s.o.Inspector.Inspect([]byte(name)), nil })
}

func (s *Service) handleOrders(ms *peer.Members) {
	var ok peer.None

	weightTopic.Handle(ms, func(o weightOrder) (peer.None, error) { return ok, s.setWeight(string(o.By), o.Weight) })
	drainTopic.Handle(ms, func(by peer.Author) (peer.None, error) { return ok, s.drain(string(by)) })
	trustTopic.Handle(ms, func(by peer.Author) (int, error) { return s.trust(string(by)), nil })
	windowTopic.Handle(ms, func(o windowOrder) (any, error) { return s.windowFromPeer(o.Phase, o.ID) })
	restartsTopic.Handle(ms, func(n restartNotice) (peer.None, error) { return ok, s.noteRestartOrder(string(n.By), n.Node) })
	lossTopic.Handle(ms, s.noteLoss)
	removalTopic.Handle(ms, s.noteRemoval)
	migrateTopic.Handle(ms, func(o migrateOrder) (peer.None, error) {
		return ok, s.migrate(string(o.By), append([]string{o.Verb}, o.Rates...))
	})
	goodbyeTopic.Handle(ms, func(n goodbyeNotice) (peer.None, error) {
		s.goodbyes.add(goodbye{process: n.Process, forGood: n.ForGood})
		return ok, nil
	})
	spentTopic.Handle(ms, func(t ticketUse) (bool, error) {
		l, _ := s.listener()
		return l.Spent != nil && l.Spent(t.ID, t.Spend), nil
	})

	for _, phase := range []string{"FREEZE", "PREPARE", "THAW", "STOP"} {
		stopTopic(phase).Handle(ms, func(o stopOrder) (string, error) { return s.stopPhase(string(o.By), phase, o.Token, o.Arg), nil })
	}
}

// passOn sends an order to the member that it concerns: only a node changes its own entry.
func passOn[Q any](s *Service, name string, topic peer.Topic[Q, peer.None], order Q) error {
	m, err := controlapi.FindMember(s.node.View(), name)
	if err != nil {
		return err
	}

	_, err = topic.Ask(s.o.Members, m, order)
	if refusal, refused := errors.AsType[resp.ReplyError](err); refused {
		return replyError(refusal)
	}
	if err != nil {
		return replyError(replycode.Unavailable + " the node at " + m.Addr() + " did not answer: " + err.Error())
	}
	return nil
}

// gatherSlots asks the members of a View for a packed list of their slots.
func (s *Service) gatherSlots(v *topology.View, topic peer.Topic[peer.None, string]) *controlapi.SlotContents {
	return readSlots(v, topic.AskAll(s.o.Members, v, peer.None{}))
}

func readSlots(v *topology.View, results []peer.Result[string]) *controlapi.SlotContents {
	lists := make([]*resp.Value, len(results))
	for i, r := range results {
		if r.Err == nil {
			lists[i] = &resp.Value{Kind: resp.Bulk, Str: []byte(r.Answer)}
		}
	}

	return controlapi.ReadSlots(v, lists)
}

// ReportLoss puts what this node's drain leaves behind into the events of all members.
func (s *Service) ReportLoss(text string) {
	lossTopic.Gather(s.o.Members, lossNotice{s.o.ID.String(), text})
}

func (s *Service) noteLoss(n lossNotice) (peer.None, error) {
	m, _ := controlapi.FindMember(s.node.View(), n.Node) // if it is gone, the event is about the cluster
	e := event.New(event.Loss, n.Text)
	e.Text = n.Text // in full
	s.record(m, e)

	return peer.None{}, nil
}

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
