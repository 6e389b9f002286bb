package proxy

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// Side names one of the two upstreams of a proxy that moves from one cache to another.
type Side int

// The sides: Options.Upstream and Options.Old.
const (
	New Side = iota
	Old
)

// Command is a command as a client sends it to a single server.
type Command struct {
	Spec   *command.Command // the subcommand, if there is one; ID is None if only a foreign server has it
	Args   [][]byte
	Queued []Command // for EXEC: the transaction
	DB     dbkey.DB  // in which it runs; not set in Queued

	// Alone asks Do for a connection of its own, because the reply may be too long for any.
	Alone bool

	isBatch     bool // the transaction may be split by slot
	abortsWhole bool // but no slot runs if a node would refuse to queue a command; see rehearse
	prepared    bool // see client.prepare
}

// Do executes commands on one side as a pipeline, in order per slot, and waits for the replies.
// Each call has the whole timeout. A failure is an error reply that begins with RCUNAVAILABLE. INFO stands
// alone, and gives the keyspace sections of all nodes.
type Do func(Side, []Command) []resp.Value

// Plan decides what happens to commands when there are two sides.
type Plan interface {
	// Route returns the side that is read first. It gets PUBLISH and answers INFO. If direct is
	// set it gets everything, and Run is not called. Route must not block.
	Route() (first Side, direct bool)
	// Run executes what one client has pipelined and returns a reply for each command. It has a
	// goroutine to itself. The client's earlier commands have ended, and its later ones wait.
	Run(do Do, batch []Command) []resp.Value
	// Observe is shown every command that goes upstream, the first subscriber of a name, and a SELECT
	// that was refused. severalSlots says that the old side can execute it and the new one cannot,
	// because of its keys. Observe must not block, or keep the arguments.
	Observe(c Command, severalSlots bool)
	// Retry repeats failed deletes until ctx ends.
	Retry(ctx context.Context, do Do)
	// SetStep executes CONFIG SET step.
	SetStep(step int) error
	// Sync fetches the step from the cluster after a start, and saves it there after a change.
	Sync(do Do) error
	// Ready returns why no command can be executed, or nil.
	Ready() error
	// Execute answers RING STEP with a value for controlapi.Write.
	Execute(do Do, args []string) (any, error)
	// Status returns the step and its counters. With a nil do it does not block.
	Status(do Do) controlapi.Step
}

// maxBatch bounds the commands of one Run. Their replies count against the buffer limit only afterwards.
const maxBatch = 128

func (p *Proxy) route() (first *upstream, direct bool) {
	if p.o.Plan == nil {
		return p.sides[New], true
	}
	side, direct := p.o.Plan.Route()
	return p.sides[side], direct
}

// observe shows a command to the Plan. The loop is locked.
func (c *client) observe(cmd *Command, k kind) {
	ours, old := c.p.sides[New].shape.Load(), c.p.sides[Old].shape.Load()
	differ := ours != nil && ours.sharded() && old != nil && !old.cluster
	c.p.o.Plan.Observe(*cmd, differ && k != splittable && !cmd.isBatch && cmd.slot(&c.loop.keys, noKeys) == crossSlot)
}

// runPlan gives the first of the jobs to the Plan, and returns how many.
func (c *client) runPlan(jobs []job) int {
	as, proto := jobs[0].r.account, jobs[0].r.proto
	var batch []Command
	stores := false
	for i := range min(len(jobs), maxBatch) {
		j := &jobs[i]
		if j.r == nil || j.kind == local || j.r.account != as || j.r.proto != proto || j.kind == blocking || j.kind == purging {
			break
		}
		if stores && (j.publishes() || c.p.publishing.runBy(&j.Command)) { // a write has reached both sides only when Run returns
			break
		}
		stores = stores || mayStore(j.Spec)
		batch = append(batch, j.Command)
	}
	c.awaitInFlight()
	began := time.Since(c.p.started)
	replies := c.p.o.Plan.Run(func(side Side, cmds []Command) []resp.Value { return c.do(c.p.sides[side], cmds, as, proto) }, batch)
	for i, j := range jobs[:len(batch)] {
		j.r.disown(&j.Command)
		j.r.call.Written = began
		j.r.answer(replies[i])
		c.finish(j.r)
	}
	return len(batch)
}

// claimKeys prepares a blocking pop, which cannot go through the Plan because it would hold its keys
// while it waits. A write that changes nothing leaves them in the old cache alone, as the pop needs them.
func (c *client) claimKeys(j *job) {
	var writes []Command
	for _, at := range j.Spec.AppendKeys(nil, j.Args) {
		args := [][]byte{[]byte("RENAMENX"), j.Args[at], j.Args[at]}
		writes = append(writes, Command{Spec: command.ByID(command.RenameNX), Args: args, DB: j.DB})
	}
	c.awaitInFlight()
	c.p.o.Plan.Run(func(side Side, cmds []Command) []resp.Value {
		return c.do(c.p.sides[side], cmds, j.r.account, j.r.proto)
	}, writes)
}

// do implements Do.
func (c *client) do(u *upstream, cmds []Command, as *account, proto int) []resp.Value {
	if first, _ := c.p.route(); u != first {
		if err := u.health(); err != nil { // every miss would wait for the timeout
			return slices.Repeat([]resp.Value{errorValue(unavailable(err))}, len(cmds))
		}
	}
	// RING WINDOW waits for all members, and would hold up a shared connection. CONFIG GET is meant for a node.
	if id := cmds[0].Spec.ID; id == command.RingWindow || id == command.ConfigGet || id == command.Info {
		ctx, cancel := context.WithTimeout(c.p.ctx, c.p.nodeWait)
		defer cancel()
		if id == command.Info {
			return []resp.Value{u.keyspace(ctx)}
		}
		return u.ask(ctx, c.p.own, []string{u.owner(rand.N[uint16](ring.Slots))}, cmds[0].Args...)
	}
	requests := make([]request, len(cmds))
	for i, cmd := range cmds {
		r := &requests[i]
		r.c, r.cmd, r.account, r.proto, r.inner = c, cmd.Spec, as.in(cmd.DB), proto, true
		r.expected = c.p.large.expected(&cmd)
		r.call.To, r.call.Deadline = r, time.Since(c.p.started)+c.p.o.Timeout
		k := max(c.p.kindOf(cmd.Spec, cmd.Args), forwarded)
		if cmd.Alone {
			k = alone
		}
		c.execute(u, &job{cmd, k, r})
	}
	c.awaitInFlight()
	replies := make([]resp.Value, len(cmds))
	for i := range requests {
		replies[i] = decode(requests[i].reply.Buf)
	}
	return replies
}

// ownDo returns a Do for one goroutine that has no client.
func (p *Proxy) ownDo() Do {
	c := &client{p: p, loop: p.loops[0], running: true}
	c.drained.L = c.loop
	return func(side Side, cmds []Command) []resp.Value { return c.do(p.sides[side], cmds, p.own, 2) }
}

// addPlanParams adds the rows of CONFIG that exist only during a move.
func (p *Proxy) addPlanParams() {
	p.params["old"] = param{get: func(census) any { return strings.Join(p.o.Old.Addrs, ",") }}
	p.params["step"] = param{func(census) any { return p.o.Plan.Status(nil).Step }, func(value string) error {
		step, err := strconv.Atoi(value)
		if err != nil {
			return errors.New("argument must be a number from 0 to 5")
		}
		if err = p.o.Plan.SetStep(step); err == nil {
			p.log.Info("the step was set", "step", step)
		}
		p.syncPlan()
		return err
	}}
}

func (p *Proxy) syncPlan() {
	if err := p.o.Plan.Sync(p.ownDo()); err != nil {
		p.log.Warn("cannot exchange the step of the move with the cluster; the proxy keeps trying", "err", err)
	}
}

func (p *Proxy) answerStep(args [][]byte, w *resp.Writer) {
	if p.o.Plan == nil {
		w.Error("ERR this proxy has no old cache to move from; start it with --old")
		return
	}
	var words []string
	for _, a := range args {
		words = append(words, string(a))
	}
	if reply, err := p.o.Plan.Execute(p.ownDo(), words); err != nil {
		w.Error("ERR " + err.Error())
	} else {
		controlapi.Write(w, reply)
	}
}

func (p *Proxy) planFigures() []figure {
	if p.o.Plan == nil {
		return nil
	}
	s := p.o.Plan.Status(nil)
	return []figure{
		{"step", int64(s.Step), "Step of the move from the old cache, 0 to 5."},
		{"second_reads_total", s.SecondReads, "Keys that were looked for on the other side after a miss."},
		{"second_hits_total", s.SecondHits, "Keys that were found there."},
		{"failed_deletes_total", s.FailedDeletes, "Deletes on the other side that failed after a write."},
		{"spooled_deletes", int64(s.Spooled), "Failed deletes that are still being repeated."},
		{"lost_deletes_total", s.LostDeletes, "Failed deletes for which the spool had no room."},
	}
}
