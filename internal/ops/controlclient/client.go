package controlclient

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

const (
	// askWait bounds one question to one member: those that gather from all
	// members take about a second.
	askWait = 5 * time.Second
	// maxAddrs bounds the addresses that are remembered.
	maxAddrs = 64
)

// Client asks one member of a cluster at a time, and another when that one fails.
// One goroutine at a time may use it.
type Client struct {
	o     respclient.Options
	addrs []string // the first is the one that is asked
	conn  *respclient.Conn
}

// NewClient makes a client of the cluster that has members at these data
// addresses. It connects at the first question.
func NewClient(o respclient.Options, addrs ...string) (*Client, error) {
	if len(addrs) == 0 {
		return nil, fmt.Errorf("%w: no address of a member", errs.ErrConfig)
	}
	return &Client{o: o, addrs: slices.Clone(addrs)}, nil
}

// Close ends the connection.
func (c *Client) Close() error {
	if c.conn == nil {
		return nil
	}
	err := c.conn.Close()
	c.conn = nil
	return err
}

// Select makes the client work in a database. It must come before the first question.
func (c *Client) Select(db int) { c.o.DB = db }

// Addr is the member that is asked.
func (c *Client) Addr() string {
	return c.addrs[0]
}

// learn adds addresses to fall back on.
func (c *Client) learn(nodes []controlapi.Node) {
	for _, n := range nodes {
		if len(c.addrs) < maxAddrs && !slices.Contains(c.addrs, n.Addr) {
			c.addrs = append(c.addrs, n.Addr)
		}
	}
}

// Ask sends one command and returns its reply; an error reply is an error of type
// resp.ReplyError. A member that cannot be reached gives way to the next one; an
// order that was sent and not answered is not repeated.
func (c *Client) Ask(ctx context.Context, args ...string) (resp.Value, error) {
	var faults []error
	for range len(c.addrs) {
		v, err := c.ask(ctx, args)
		var said resp.ReplyError
		var broken *respclient.Error
		unsure := errors.As(err, &broken) && broken.Sent && !question(args)
		switch {
		case errors.As(err, &said) && said.Code() == "TRYAGAIN" && question(args):
			// A node that has just woken refuses the connections that may be from before. That ends no wait.
			err = errors.New(said.Error())
		case err == nil, errors.As(err, &said), errors.Is(err, errs.ErrAuth):
			return v, err
		case ctx.Err() != nil && unsure:
			return v, fmt.Errorf("%w; it may have been done all the same", ctx.Err())
		case ctx.Err() != nil:
			return v, ctx.Err()
		case unsure:
			return v, fmt.Errorf("%w; it may have been done all the same", err)
		}
		faults = append(faults, err)
		_ = c.Close() // broken already
		c.addrs = append(c.addrs[1:], c.addrs[0])
	}
	return resp.Value{}, errors.Join(faults...)
}

// question tells whether a command changes nothing, or nothing more the second time, so that it may be repeated.
func question(args []string) bool {
	return args[0] == "DELPREFIX" || len(args) > 2 && args[1] == "LINK" && args[2] == "STATUS" ||
		len(args) > 1 && slices.Contains([]string{"HOTKEYS", "BIGKEYS", "PROTECTION", "OUTAGE", "COMPRESSION", "RULES", "STATUS", "NODES", "SLOTS", "PLAN", "PINS", "EVENTS", "CHANGES", "WHY", "HISTORY", "MEMORY"}, args[1])
}

func (c *Client) ask(ctx context.Context, args []string) (resp.Value, error) {
	ctx, cancel := context.WithTimeout(ctx, askWait)
	defer cancel()
	if c.conn == nil {
		var err error
		if c.conn, err = respclient.Dial(ctx, c.addrs[0], c.o); err != nil {
			return resp.Value{}, err
		}
	}
	v, err := c.conn.Do(ctx, resp.AppendCommandStrings(nil, args...))
	if err == nil {
		err = v.Err()
	}
	return v, err
}

// Get sends RING with these arguments and decodes the reply.
func Get[T any](ctx context.Context, c *Client, args ...string) (out T, err error) {
	v, err := c.Ask(ctx, append([]string{"RING"}, args...)...)
	if err == nil {
		err = controlapi.Read(v, &out)
	}
	return out, err
}

// Nodes asks for all members.
func (c *Client) Nodes(ctx context.Context) ([]controlapi.Node, error) {
	nodes, err := Get[[]controlapi.Node](ctx, c, "NODES")
	c.learn(nodes)
	return nodes, err
}

// Events asks for the latest events of the member that is asked, the oldest first.
func (c *Client) Events(ctx context.Context, count int) ([]controlapi.Event, error) {
	return Get[[]controlapi.Event](ctx, c, "EVENTS", fmt.Sprint(count))
}

// EventsSince asks for the events behind one; 0 is the beginning.
func (c *Client) EventsSince(ctx context.Context, id int64) ([]controlapi.Event, error) {
	return Get[[]controlapi.Event](ctx, c, "EVENTS", "SINCE", fmt.Sprint(id))
}

// Order sends RING with these arguments, which changes something.
func (c *Client) Order(ctx context.Context, args ...string) (string, error) {
	v, err := c.Ask(ctx, append([]string{"RING"}, args...)...)
	return v.Text(), err
}

// Watch asks for nodes and changes every so often until look returns true, ctx ends
// or nobody has answered for timeout.
func (c *Client) Watch(ctx context.Context, every, timeout time.Duration, look func(nodes []controlapi.Node, changes []controlapi.Change) bool) error {
	t := time.NewTicker(every)
	defer t.Stop()
	heard := time.Now()
	for {
		nodes, err := c.Nodes(ctx)
		var changes []controlapi.Change
		if err == nil {
			changes, err = Get[[]controlapi.Change](ctx, c, "CHANGES")
		}
		var said resp.ReplyError
		switch {
		case err == nil:
			heard = time.Now()
			if look(nodes, changes) {
				return nil
			}
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.As(err, &said), time.Since(heard) > timeout:
			return err
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// A status makes every member ask others, which would slow a large cluster down while it settles.
const (
	statusSpacing  = 25 * time.Millisecond // for each member
	maxStatusPause = 3 * time.Second
)

// Wait asks for the status every so often until ready returns "". report, if given,
// gets each reason why not. A ctx that ends first gives an error with the last reason.
func (c *Client) Wait(ctx context.Context, every time.Duration, ready func(*controlapi.Status) (why string), report func(why string)) (controlapi.Status, error) {
	t := time.NewTicker(every)
	defer t.Stop()
	last, known := "nobody has answered yet", false
	for {
		s, err := Get[controlapi.Status](ctx, c, "STATUS")
		var said resp.ReplyError
		switch {
		case errors.As(err, &said) || errors.Is(err, errs.ErrAuth):
			return s, err
		case err == nil:
			last, known = ready(&s), true
			if last == "" {
				return s, nil
			}
			if pause := time.Duration(s.Members) * statusSpacing; pause > every {
				t.Reset(min(pause, maxStatusPause))
			}
		case ctx.Err() == nil && !(known && errors.Is(err, context.DeadlineExceeded)):
			// A last call that the end of ctx cut short says less than the one before.
			last = err.Error()
		}
		if ctx.Err() == nil && report != nil {
			report(last)
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			return s, fmt.Errorf("%w: %s", ctx.Err(), last)
		}
	}
}
