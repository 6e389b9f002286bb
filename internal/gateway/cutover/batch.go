package cutover

import (
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/gateway/proxy"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// kind says how a command depends on values that the first side may lack.
type kind uint8

const (
	keyless    kind = iota
	gets            // GET and MGET: a miss shows in the reply
	inspects        // other reads: they run where their keys are
	deletes         // DEL and UNLINK: the key counts if either side had it
	overwrites      // blind writes
	expires         // changes of the TTL: like the rest, but they follow a key that cannot be brought over
	modifies        // the rest: they run on the first side, after their keys were brought there
)

// op is a client's command, or its part for one key.
type op struct {
	proxy.Command
	of         int // the command's place in the batch
	kind       kind
	keys       [][]byte
	written    [][]byte
	flushes    bool
	flushesAll bool // by FLUSHALL
	swaps      bool
	second     bool // it is a read that is repeated under a latch
	latches    []*keyState
	side       proxy.Side
	failed     bool // before it ran
	reply      resp.Value
}

func newOp(c proxy.Command, of int) op {
	o := op{Command: c, of: of, kind: modifies}
	o.addKeys(c)
	switch id := c.Spec.ID; {
	case len(o.keys) == 0:
		o.kind = keyless
	case id.Is(command.ReadsValue) && c.Spec.Miss != command.NoMiss && !c.Spec.MayWrite():
		o.kind = gets
	case id.Is(command.Deletes):
		o.kind = deletes
	case c.Spec.Flags.Has(command.ReadOnly) && onCollection(c.Spec) && len(o.keys) > 1: // as SINTER, which needs all its keys on one side
	case c.Spec.Flags.Has(command.ReadOnly):
		o.kind = inspects
	case c.Spec.Overwrites(c.Args):
		o.kind = overwrites
	case id.Is(command.ChangesTTL):
		o.kind = expires
	}
	return o
}

func (o *op) reads() bool { return o.kind == gets || o.kind == inspects }

// depends reports whether a command writes, or watches, in a way that depends on present values.
func (o *op) depends() bool { return o.kind == expires || o.kind == modifies }

func (o *op) addKeys(c proxy.Command) {
	o.flushes = o.flushes || c.Spec.ID == command.FlushAll || c.Spec.ID == command.FlushDB
	o.flushesAll = o.flushesAll || c.Spec.ID == command.FlushAll
	o.swaps = o.swaps || c.Spec.ID == command.SwapDB
	other, target, elsewhere := c.Spec.Destination(c.Args)
	for _, i := range c.Spec.AppendKeys(nil, c.Args) {
		if c.Spec.Flags.Has(command.PubSub) {
			break // a shard channel
		}
		name := dbkey.Name(o.DB, c.Args[i])
		if c.Spec.ID == command.Copy && elsewhere && i == 2 {
			name = dbkey.Name(other, target)
		}
		o.keys = append(o.keys, name)
		if !c.Spec.Flags.Has(command.ReadOnly) && !slices.Contains(c.Spec.KeyFlags(c.Args, i), "RO") {
			o.written = append(o.written, name)
		}
	}
	if c.Spec.ID == command.Move && elsewhere && other != o.DB {
		name := dbkey.Name(other, target)
		o.keys, o.written = append(o.keys, name), append(o.written, name)
	}
	for _, queued := range c.Queued {
		o.addKeys(queued)
	}
}

// Run implements proxy.Plan.
func (p *Plan) Run(do proxy.Do, batch []proxy.Command) []resp.Value {
	if err := p.Ready(); err != nil {
		return slices.Repeat([]resp.Value{unavailable("%v", err)}, len(batch))
	}
	ops := make([]op, 0, len(batch))
	for i, c := range batch {
		switch {
		case c.Spec.CountsKeys(): // a key on both sides counts once
			for _, key := range c.Args[1:] {
				ops = append(ops, newOp(proxy.Command{Spec: c.Spec, Args: [][]byte{c.Args[0], key}, DB: c.DB}, i))
			}
		default:
			ops = append(ops, newOp(c, i))
		}
	}
	p.runRounds(do, ops)
	replies := make([]resp.Value, len(batch))
	for i := range ops {
		switch sum, part := &replies[ops[i].of], &ops[i].reply; {
		case sum.Kind == resp.Integer && part.Kind == resp.Integer:
			sum.Int += part.Int
		case sum.Kind != resp.Error:
			*sum = *part
		}
	}
	return replies
}

func (p *Plan) runRounds(do proxy.Do, ops []op) {
	for len(ops) > 0 {
		began, step := time.Now(), p.enter()
		r := round{Plan: p, rules: steps[step], do: do, ops: ops[:together(ops, steps[step])]}
		r.run()
		p.running[step].Add(-1)
		r.confirmMisses(began)
		ops = ops[len(r.ops):]
	}
}

// maxRound bounds the commands of a round.
const maxRound = 1024

// together returns how many commands can share a round. Deletes on the other side come at its end,
// so no command may look there for a key that an earlier one has written.
func together(ops []op, r rules) int {
	written := map[string]bool{}
	for i := range ops {
		o := &ops[i]
		looks := o.reads() || o.kind == deletes
		if i == maxRound || o.spansSides() || looks && slices.ContainsFunc(o.keys, func(key []byte) bool { return written[string(key)] }) {
			return max(i, 1)
		}
		for j := 0; r.fallBack && j < len(o.written); j++ {
			written[string(o.written[j])] = true
		}
	}
	return len(ops)
}
