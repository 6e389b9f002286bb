package control

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// Register implements service.Service.
func (s *Service) Register(r *service.Registry) {
	r.Command(unknownSubcommand, command.Ring)
	r.Command(help, command.RingHelp)
	r.Command(s.Why, command.RingWhy)
	r.Command(s.Inspect, command.RingInspect)

	r.Operator(command.RingStatus, func(service.Caller, []string) (any, error) { return s.status(), nil })
	r.Operator(command.RingNodes, func(service.Caller, []string) (any, error) { return s.Nodes(), nil })
	r.Operator(command.RingMemory, func(service.Caller, []string) (any, error) { return s.sizing(), nil })
	r.Operator(command.RingSlots, func(_ service.Caller, args []string) (any, error) { return s.slots(args) })
	r.Operator(command.RingPlan, func(_ service.Caller, args []string) (any, error) { return s.plan(args) })
	r.Operator(command.RingChanges, func(service.Caller, []string) (any, error) { return s.allChanges(), nil })
	r.Operator(command.RingEvents, func(_ service.Caller, args []string) (any, error) { return s.listEvents(args) })
	r.Operator(command.RingRefused, func(_ service.Caller, args []string) (any, error) {
		s.Record(event.New(event.Unsupported, args[0], args[1], args[2]))
		return nil, nil
	})
	r.Operator(command.RingFailed, s.failedCommand)
	r.Operator(command.RingNote, func(c service.Caller, args []string) (any, error) { return nil, s.note(c.UserName(), args) })
	r.Operator(command.RingConsole, func(c service.Caller, _ []string) (any, error) { return s.ConsoleLink(c.UserName()) })

	r.Operator(command.RingPins, func(service.Caller, []string) (any, error) { return s.listPins(), nil })
	r.Operator(command.RingPin, func(c service.Caller, args []string) (any, error) {
		return nil, s.pinRange(c.UserName(), args[0], args[1])
	})
	r.Operator(command.RingUnpin, func(c service.Caller, args []string) (any, error) { return s.unpinRange(c.UserName(), args[0]) })
	r.Operator(command.RingGroup, func(c service.Caller, args []string) (any, error) {
		return s.group(c.UserName(), args[0], args[1], args[2:])
	})
	r.Operator(command.RingUngroup, func(c service.Caller, args []string) (any, error) { return s.ungroup(c.UserName(), args[0]) })

	r.Operator(command.RingWeight, s.weightCommand)
	r.Operator(command.RingDrain, s.drainCommand)
	r.Operator(command.RingStop, s.stopCommand)
	r.Operator(command.RingStep, s.stepCommand)
	r.Operator(command.RingMaxValue, func(c service.Caller, args []string) (any, error) { return s.maxValue(c.UserName(), args) })
	r.Operator(command.RingTrust, func(c service.Caller, _ []string) (any, error) { return s.trustAll(c.UserName()) })
	r.Operator(command.RingWindow, func(_ service.Caller, args []string) (any, error) { return s.windowAll(args) })
	r.Operator(command.RingMigrate, func(c service.Caller, args []string) (any, error) { return nil, s.migrateAll(c.UserName(), args) })

	s.handleQuestions(s.o.Members)
	s.handleOrders(s.o.Members)
	s.handleRoomQuestions()
	s.registerSettings(r)
	s.registerAbsences(r)
	r.Hook(service.Hooks{Run: s.changeLoop, Joined: s.learnRates, Tick: s.endLongPause, Figures: s.fillStats})
}

func unknownSubcommand(_ service.Caller, _ *command.Command, args [][]byte, w *resp.Writer) {
	w.Error(fmt.Sprintf("ERR unknown subcommand '%.128s'. Try RING HELP.", args[1]))
}

func help(_ service.Caller, cmd *command.Command, _ [][]byte, w *resp.Writer) {
	lines := cmd.Parent.HelpLines()

	w.Array(len(lines))
	for _, l := range lines {
		w.Simple(l)
	}
}

// failedCommand records the report of a proxy.
func (s *Service) failedCommand(_ service.Caller, args []string) (any, error) {
	count, err := strconv.ParseUint(args[0], 10, 48)
	if err != nil {
		return nil, fmt.Errorf("the count %.32q is no whole number from 0 to 2^48", args[0])
	}

	proxy := args[1]
	is := func(what string, details int) bool {
		return (len(args) == 3+details) && strings.EqualFold(args[2], what)
	}

	switch {
	case len(args) == 2:
		s.Record(event.New(event.ProxyFailed, count, proxy))
	case is("ERROR", 1):
		s.Record(event.New(event.ProxyFailed, count, proxy, args[3]))
	case is("CONNECTIONS", 0):
		s.Record(event.New(event.ProxyRejected, count, proxy))
	case is("CERTIFICATE", 2):
		s.Record(event.New(event.ProxyCert, count, proxy, args[3], args[4]))
	case is("PASSWORD", 2):
		s.Record(event.New(event.ProxyPassword, count, proxy, args[3], args[4]))
	default:
		return nil, errors.New("syntax error")
	}

	return nil, nil
}

func (s *Service) weightCommand(c service.Caller, args []string) (any, error) {
	weight, err := controlapi.ParseWeight(args[1])
	if err != nil {
		return nil, err
	}
	if err := s.checkRoomWith(args[0], func(m *topology.Member) { m.Weight = weight }); err != nil {
		return nil, err
	}

	return nil, passOn(s, args[0], weightTopic, weightOrder{peer.Author(c.UserName()), args[1]})
}

func (s *Service) drainCommand(c service.Caller, args []string) (any, error) {
	if err := s.checkRoomWith(args[0], func(m *topology.Member) { m.State = topology.Draining }); err != nil {
		return nil, err
	}

	return nil, passOn(s, args[0], drainTopic, peer.Author(c.UserName()))
}

func (s *Service) stopCommand(c service.Caller, args []string) (any, error) {
	if strings.EqualFold(args[0], "WAIT") {
		return s.awaitStop()
	}

	return s.stop(c.UserName(), strings.ToUpper(args[0]))
}

func (*Service) stepCommand(service.Caller, []string) (any, error) {
	return nil, errors.New("this is a node; only a proxy has a step")
}
