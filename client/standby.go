package client

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"reflect"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/sdk/failover"
	"github.com/ringcache/ringcache/internal/sdk/nearcache"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// StandbyStats describes the use of Options.Standby. The counters run since Open.
type StandbyStats struct {
	Slots     int           // that use the standby: 0 at the primary, 16384 after a switch
	Ready     bool          // most of the standby's owners answered when last asked
	Linked    bool          // it has a cluster link to the primary
	RoundTrip time.Duration // to the standby; added to Timeout there
	Waiting   string        // what holds up the return, if anything, in words that may change
	// PendingKeys were written just before their slots moved, and have yet to be checked or deleted
	// in the cluster that they use now.
	PendingKeys int

	Switches  uint64 // to the standby
	StepsBack uint64 // during returns
	Returns   uint64 // completed
}

// StandbyStats returns the state of the standby; the zero value if there is none.
func (c *Client) StandbyStats() StandbyStats { return StandbyStats(c.standby.Stats()) }

// standbyFaults validates Options.Standby.
func (o Options) standbyFaults() error {
	var faults []error
	if err := (respclient.RouterOptions{Seeds: o.Standby, Manual: true}).Validate(); err != nil {
		faults = append(faults, fmt.Errorf("in Standby: %w", err))
	}
	for _, addr := range o.Standby {
		if slices.Contains(o.Seeds, addr) {
			faults = append(faults, fmt.Errorf("%w: %s is in both Seeds and Standby; the standby must be another cluster", ErrConfig, addr))
		}
	}
	return errors.Join(faults...)
}

// abortive makes a dialer whose connections discard unsent data when they close. Otherwise the
// kernel would deliver a write that was given up once the primary is back, after newer ones at the standby.
func abortive(dial respclient.Dialer) respclient.Dialer {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		nc, err := dial(ctx, addr)
		if tcp, ok := nc.(*net.TCPConn); ok && err == nil {
			_ = tcp.SetLinger(0) // fails only if the connection has ended
		}
		return nc, err
	}
}

var moves = [failover.NumEvents]struct {
	kind    EventKind
	message string
}{
	failover.Switched:    {EventSwitched, "cache switched to the standby cluster"},
	failover.Returning:   {EventReturning, "cache begins to return to the primary cluster"},
	failover.SteppedBack: {EventSteppedBack, "cache took back a step of its return"},
	failover.Returned:    {EventReturned, "cache returned to the primary cluster"},
}

func (c *Client) moved(e failover.Event, cause error) {
	if cause == nil {
		c.log.Info(moves[e].message)
	} else {
		c.log.Warn(moves[e].message, slog.Any("error", cause))
	}
	c.hooks.event(Event{Kind: moves[e].kind, Err: cause})
}

// router returns that of the cluster which a slot uses.
func (c *Client) router(slot uint16) *respclient.Router { return c.routers[c.standby.Of(slot)] }

// owner returns the address that a slot's requests go to.
func (c *Client) owner(slot uint16) string { return c.router(slot).Table().Addr(slot) }

// sideOf returns the cluster that a node belongs to; the primary if it is unknown.
func (c *Client) sideOf(addr string) failover.Side {
	if c.standby != nil && slices.Contains(c.routers[failover.Standby].Nodes(), addr) {
		return failover.Standby
	}
	return failover.Primary
}

// near returns the near cache that may answer for a key, or nil.
func (c *Client) near(key string) *nearcache.Cache {
	if c.standby == nil {
		return c.nears[failover.Primary]
	}
	return c.nearEither(key)
}

func (c *Client) nearEither(key string) *nearcache.Cache {
	if side, ok := c.standby.Peek(key); ok {
		return c.nears[side]
	}
	return nil
}

// wrote tells both near caches, since the key's slot may move at any time. Only a confirmed
// write keeps reads from replicas: those that fail in an outage would soon have covered every slot.
func (c *Client) wrote(key string, confirmed bool) {
	if confirmed {
		c.writes.note(ring.SlotString(key))
	}
	c.nears[failover.Primary].Wrote(key)
	if c.standby != nil {
		c.nears[failover.Standby].Wrote(key)
	}
}

// ran is wrote for any command.
func (c *Client) ran(args [][]byte) {
	c.writes.noteCommand(args)
	for _, n := range c.nears {
		n.Ran(args)
	}
}

// addCounters adds the integer fields of more to those of sum.
func addCounters[T any](sum *T, more T) {
	to, from := reflect.ValueOf(sum).Elem(), reflect.ValueOf(more)
	for i := range to.NumField() {
		switch f := to.Field(i); {
		case f.CanUint():
			f.SetUint(f.Uint() + from.Field(i).Uint())
		case f.CanInt():
			f.SetInt(f.Int() + from.Field(i).Int())
		}
	}
}
