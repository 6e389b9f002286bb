package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/transport/acl"
)

// This file is the node's part of a restart in place. To the cluster that is SHUTDOWN SAVE, or SIGTERM if it
// hands its slots over, and a start. The ports stay open meanwhile. Executing the next binary is up to the Program.

// Program is the program around a node, if it can replace itself.
type Program interface {
	// Check finds out whether the next binary would start and carry on from this node.
	Check(ctx context.Context, now Running) (controlapi.RestartCheck, error)
	// WantsHandover tells whether other members are to serve the slots during a restart.
	WantsHandover() bool
	// Restart begins the restart that was checked last. After an error nothing has changed.
	Restart(handOver bool) error
	// Status says how the program was started. The node adds what it knows.
	Status() controlapi.RestartStatus
	// Inherited is nil unless the program was started by a restart in place.
	Inherited() *Inherited
}

// Inherited is what a node takes over from its previous process, beside the warm file.
type Inherited struct {
	Listener net.Listener
	Host     string              // that was advertised
	Port     uint16              // likewise
	Gossip   *membership.Sockets // nil for a single node
	GossipIP string              // that was advertised
	Members  []string            // the addresses of the others

	HandedOver bool // they have taken its slots over, and serve them until it asks
}

// Running is the state of a node that its next process has to agree with.
type Running struct {
	Alone   bool
	Changed map[string]string // the settings that would be forgotten, by configuration key
	Users   []string          // as lines of an ACL file
	Secrets []string          // see peer.Secrets.Ring

	Guard acl.Guard // against clients without a password
}

// inPlace is the state of RING RESTART.
type inPlace struct {
	n         *Node
	busy      atomic.Bool // a check runs, or the restart has begun
	begun     atomic.Bool
	stopAsked atomic.Bool // see StopAsked
}

// StopAsked reports whether somebody has asked the node to stop, which overrules a restart.
func (n *Node) StopAsked() bool { return n.inPlace.stopAsked.Load() }

// Register implements service.Service.
func (p *inPlace) Register(r *service.Registry) {
	r.Operator(command.RingRestart, p.restartCommand)
}

// restartCommand executes RING RESTART CHECK | NOW | FORCE | STATUS, which is about this member alone.
func (p *inPlace) restartCommand(c service.Caller, args []string) (any, error) {
	mode := strings.ToUpper(args[0])
	switch {
	case mode != "CHECK" && mode != "NOW" && mode != "FORCE" && mode != "STATUS":
		return nil, errors.New("syntax error")
	case p.n.o.Program == nil:
		return nil, errors.New("this node belongs to another program than `ringcache serve`: restart that program instead")
	case mode == "STATUS":
		return p.restartStatus(), nil
	}

	return p.restartInPlace(c.UserName(), mode)
}

func (p *inPlace) restartStatus() controlapi.RestartStatus {
	found := p.n.eng.Attachment()
	status := p.n.o.Program.Status()
	status.Boot = strconv.FormatUint(p.n.boot, 10)
	status.Keys = found.Entries
	if status.InPlace && status.Fault == "" && found.Empty != "" {
		status.Fault = "its warm file was not usable: " + found.Empty
	}

	return status
}

// removals are the counts by which `cluster restart` tells a loss from the work of clients.
func (n *Node) removals() controlapi.Removals {
	found := n.eng.Attachment()
	dropped := found.NoRoom + found.TooLarge + found.Undecodable
	for why, entries := range n.transfer.Figures().Dropped {
		if handoff.Reason(why) != handoff.ChangedElsewhere {
			dropped += int64(entries)
		}
	}

	st := n.eng.Stats()
	return controlapi.Removals{Ended: st.Expired + st.Deleted, Evicted: st.Evicted, Dropped: dropped}
}

func (p *inPlace) restartInPlace(user, mode string) (controlapi.RestartCheck, error) {
	if p.busy.Swap(true) {
		return controlapi.RestartCheck{}, errors.New("another restart is being checked or has begun: wait for its end")
	}

	check, err := p.checkRestart()
	if err == nil && mode != "CHECK" {
		err = p.beginRestart(user, &check, mode == "FORCE")
	}

	if !p.n.Staying() && !p.begun.Load() {
		if !p.n.control.Frozen() { // else the room is that of a stop
			p.n.eng.CancelKeep()
		}
		p.busy.Store(false)
	}
	return check, err
}

// checkRestart also takes the room for the entries.
func (p *inPlace) checkRestart() (check controlapi.RestartCheck, err error) {
	if p.n.o.Engine.File == "" {
		return check, errors.New("there is no file to save the entries in: set data-dir or warm-dir, and restart the node by SIGTERM")
	}
	if err := p.n.Ready(); err != nil {
		return check, err
	}

	check, err = p.n.o.Program.Check(p.n.ctx, p.runningState())
	if err != nil {
		return check, err
	}
	check.Boot = strconv.FormatUint(p.n.boot, 10)
	if p.n.o.Program.WantsHandover() && otherOwners(p.n.View(), p.n.id) > 0 { // without one, clients are better off waiting
		check.HandoverMS = max(p.n.o.DrainLimit().Milliseconds(), 1)
	}
	p.forecastPause(&check)

	if err := p.n.prepareSave(); err != nil {
		return check, fmt.Errorf("the entries cannot be saved: %w; mend that, or restart the node by SIGTERM", err)
	}
	return check, nil
}

func (p *inPlace) runningState() Running {
	changed := p.n.introspect.Changed()

	// These two have files of their own in a data directory.
	delete(changed, "max-value")
	if p.n.o.DataDir == "" {
		if limit := p.n.eng.MaxValue(); limit != p.n.o.MaxValue {
			changed["max-value"] = strconv.Itoa(limit)
		}
		if weight := p.n.weight.Wanted(); weight != p.n.o.Weight {
			changed["weight"] = strconv.FormatFloat(weight, 'g', -1, 64)
		}
	}

	return Running{Alone: p.n.View().Len() == 1, Changed: changed, Users: p.n.front.Users().Lines(), Secrets: p.n.secrets.Ring(),
		Guard: p.n.guard()}
}

func (p *inPlace) beginRestart(user string, check *controlapi.RestartCheck, force bool) error {
	cautions := check.Cautions
	if len(cautions) > 0 && !force {
		return errors.New(strings.Join(cautions, "; ") + "; FORCE restarts all the same")
	}
	if obstacle := controlapi.RestartObstacle(p.n.control.Nodes()); obstacle != "" {
		return errors.New(obstacle + controlapi.RestartLater)
	}
	if err := p.n.Ready(); err != nil { // the check took a while
		return err
	}

	handOver := check.HandoverMS > 0
	p.n.control.AnnounceRestart(user)
	if err := p.n.o.Program.Restart(handOver); err != nil {
		return err
	}

	p.begun.Store(true)
	if !handOver {
		p.n.Stay()
	}
	p.n.log.Info("restart in place requested by a client", "cautions", cautions)
	return nil
}

// prefetchWait bounds how long a restart is put off to make its pause shorter.
const prefetchWait = 5 * time.Second

// PrepareRestart does the part of a stop for a restart during which clients are still served. Close
// does the rest.
func (n *Node) PrepareRestart(ctx context.Context) error {
	n.Stay()

	prefetch, cancel := context.WithTimeout(ctx, prefetchWait)
	defer cancel()
	n.eng.PrefetchKeep(prefetch.Done())

	err := n.Drain(ctx)
	if n.copies.streams != nil && n.o.Replicas > 0 {
		ctx, cancel := context.WithTimeout(ctx, catchUpWait)
		defer cancel()
		n.copies.streams.CaughtUp(ctx)
	}
	return err
}

// HandOverForRestart takes the place of PrepareRestart if the others are to serve the slots meanwhile.
// A signal does not cut it short, since that asks for the same drain.
func (n *Node) HandOverForRestart() {
	ctx, cancel := context.WithTimeout(n.ctx, n.o.DrainLimit()+lingerReserve)
	defer cancel()

	// The node has left either way, and what nobody has taken goes to the warm file.
	if err := n.Drain(ctx); err != nil {
		n.log.Warn("the handover is incomplete; restarting all the same", "error", err)
	}
}

// joinInherited goes straight back to the members of the previous process, and reports whether that
// has worked. Clients are waiting, and the seeds may be slow to name or long gone.
func (n *Node) joinInherited(ctx context.Context) bool {
	if n.o.Inherited == nil {
		return false
	}
	if len(n.o.Inherited.Members) == 0 { // it was alone, and goes on looking for its seeds in the background
		n.watch.TriedSeeds(n.o.Seeded)
		return true
	}

	return n.joinAt(ctx, n.o.Inherited.Members)
}
