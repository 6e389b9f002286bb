package control

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/absence"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
)

// SIGTERM does not tell a node whether it will be started again, so the cluster expects it back and warns.
// An operator or a discovery can know better. Their word goes into the record of absent members, and moves no slot or key.

// rosterEvery leaves a few looks between controlapi.ReturnWithin and the warning, which comes after a minute.
const rosterEvery = controlapi.ReturnWithin / 4

// forgetTopic is answered with whether the member knew such a node.
var forgetTopic = peer.Topic[forgetOrder, bool]{Name: "FORGET"}

type forgetOrder struct {
	By   peer.Author
	Name string
}

func (s *Service) registerAbsences(r *service.Registry) {
	r.Operator(command.RingForget, func(c service.Caller, args []string) (any, error) { return nil, s.forgetAll(c.UserName(), args[0]) })
	forgetTopic.Handle(s.o.Members, func(o forgetOrder) (bool, error) { return s.forget(string(o.By), o.Name), nil })

	if d := rosterSource(s.o.Discovery); d != nil {
		r.Hook(service.Hooks{Run: func() { s.followRoster(d) }})
	} else if s.o.ExpectedMembers != "" { // the findings need the number all the same
		r.Hook(service.Hooks{Run: func() { await.Every(s.ctx, rosterEvery, func() { s.expected.count() }) }})
	}
}

// forgetAll answers FORGET. All members are asked, since one that has joined later never knew the node.
func (s *Service) forgetAll(user, name string) error {
	if m, err := controlapi.FindMember(s.node.View(), name); err == nil {
		return fmt.Errorf("%s is a member: drain it instead", m.Addr())
	}
	if name == "" || len(name) > event.MaxArg {
		return errors.New("give a node ID, the beginning of one, or host:port")
	}

	knew, silent := forgetTopic.Gather(s.o.Members, forgetOrder{By: peer.Author(user), Name: name})
	switch {
	case len(silent) > 0:
		return fmt.Errorf("%s did not answer, and may go on warning; repeat this later", strings.Join(silent, ", "))
	case !slices.Contains(knew, true):
		return fmt.Errorf("no node called %.64s has gone within a day, or several IDs begin so: give its host:port", name)
	}

	return nil
}

// forget records the word about the former members of a name. Several may have had one address.
func (s *Service) forget(user, name string) (knew bool) {
	// A process that has started since the member went may know it only by its seat.
	former := s.o.Gone()
	_, absent := s.o.Absent.Read()
	for _, e := range absent {
		if e.IsVacant() && !slices.ContainsFunc(former, func(g controlapi.Gone) bool { return g.Node == e.ID }) {
			former = append(former, controlapi.Gone{Node: e.ID, Addr: e.Addr})
		}
	}

	var atAddr, withID []controlapi.Gone
	for _, gone := range former {
		if gone.Addr == name {
			atAddr = append(atAddr, gone)
		} else if strings.HasPrefix(gone.Node, strings.ToLower(name)) {
			withID = append(withID, gone)
		}
	}

	meant := atAddr
	if len(meant) == 0 && len(withID) == 1 {
		meant = withID
	}
	for _, gone := range meant {
		s.recordAbsence(event.New(event.Forgotten).By(user), gone.Node, gone.Addr)
	}
	s.node.Rebuild(false) // CLUSTER NODES and the replicas follow the record with each View

	return len(meant) > 0
}

func (s *Service) recordAbsence(e event.Event, id, addr string) {
	e.Node = id
	e.Addr = addr
	s.o.Absent.Note(e.Code, id)
	s.record(nil, e)
}

// vacancies lists the members that this process has seen go within the last hour, and that nobody has replaced.
func (s *Service) vacancies() absence.List {
	_, all := s.o.Absent.Read()

	return slices.DeleteFunc(slices.Clone(all), func(e absence.Entry) bool {
		return !e.IsVacant() || e.Reason == absence.Unseen || s.ago(e) > absence.KeptFor
	})
}

func (s *Service) ago(e absence.Entry) time.Duration { return time.UnixMilli(s.o.Now()).Sub(e.Since) }

// source is the public type of a discovery.
type source = interface {
	Seeds(ctx context.Context) ([]string, error)
}

// rosterSource returns the discovery that says which nodes should run, or nil. A registry does not: nodes list
// themselves there, so it drops each that stops, also for a restart that then fails.
func rosterSource(d membership.Discovery) membership.Discovery {
	if withSeeds, ok := d.(interface{ Source() source }); ok {
		d = withSeeds.Source()
	}

	_, isRegistry := d.(interface {
		Register(ctx context.Context, addr string) error
	})
	if isRegistry {
		return nil
	}

	return d
}

// followRoster records which absent members a discovery has dropped. It ends with the node.
func (s *Service) followRoster(d membership.Discovery) {
	r := roster{}

	await.Every(s.ctx, rosterEvery, func() {
		expected, known := s.expected.count()
		absent := s.vacancies()
		var members []string
		for _, m := range s.node.View().Members() {
			members = append(members, m.Addr())
		}
		if !slices.ContainsFunc(absent, absence.Entry.MayReturn) && r.hasAll(members) {
			return
		}

		ctx, cancel := context.WithTimeout(s.ctx, rosterEvery)
		defer cancel()

		// A failure says nothing, and neither does a list that may have been cut off.
		listed, err := d.Seeds(ctx)
		if err != nil || len(listed) == 0 || len(listed) >= membership.MaxSeeds {
			return
		}

		lacking := expected - len(members)
		if !known {
			lacking = len(absent)
		}

		dropped := r.dropped(listed, members, absent, lacking)
		for _, a := range absent {
			switch {
			case a.Reason != absence.Stopped || a.Forgotten:
			case dropped[a.ID] && !a.Unlisted && s.ago(a) >= controlapi.ReturnWithin:
				s.recordAbsence(event.New(event.Unlisted), a.ID, a.Addr)
			case !dropped[a.ID] && a.Unlisted:
				s.recordAbsence(event.New(event.Listed), a.ID, a.Addr)
			}
		}
	})
}

// roster has the addresses of the present and absent members that a discovery has ever listed. One that
// names only a few seeds says nothing about the other nodes.
type roster map[string]bool

func (r roster) hasAll(addrs []string) bool {
	return !slices.ContainsFunc(addrs, func(addr string) bool { return !r[addr] })
}

// dropped takes a discovery's answer, and returns the IDs of the absent members that it no longer stands for.
// If the cluster is lacking some of the stated number, those are the ones that went last.
func (r roster) dropped(listed, members []string, absent absence.List, lacking int) map[string]bool {
	known := slices.Clone(members)
	for _, a := range absent {
		if a.MayReturn() {
			known = append(known, a.Addr)
		}
	}
	maps.DeleteFunc(r, func(addr string, _ bool) bool { return !slices.Contains(known, addr) })

	// A pod comes back at a new address. So each listed stranger may be an absent member that fails to start.
	strangers := map[string]bool{}
	for _, addr := range listed {
		if slices.Contains(known, addr) {
			r[addr] = true
		} else {
			strangers[addr] = true
		}
	}

	successors := len(strangers)
	dropped := map[string]bool{}
	for i, a := range slices.Backward(absent) {
		switch {
		case a.IsDismissed() || !r[a.Addr] || slices.Contains(listed, a.Addr):
		case successors > 0:
			successors--
		case i < len(absent)-lacking:
			dropped[a.ID] = true
		}
	}

	return dropped
}
