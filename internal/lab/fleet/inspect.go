package fleet

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// Inspector asks single nodes about their state. It is safe for concurrent use.
type Inspector struct{ router *respclient.Router }

// NewInspector returns an Inspector that waits up to timeout for each answer.
func NewInspector(timeout time.Duration) (*Inspector, error) { return newInspector(timeout, "") }

func newInspector(timeout time.Duration, password string) (*Inspector, error) {
	conn := respclient.Options{Password: password}
	router, err := respclient.NewRouter(respclient.RouterOptions{Conn: conn, Manual: true, Timeout: timeout, NoRetry: true})
	return &Inspector{router}, err
}

// Close closes all connections.
func (in *Inspector) Close() { _ = in.router.Close() }

// Do sends a command to the node at addr. An error reply is returned as an error.
func (in *Inspector) Do(ctx context.Context, addr string, args ...string) (resp.Value, error) {
	v, err := in.router.DoNode(ctx, addr, resp.AppendCommandStrings(nil, args...))
	if err = cmp.Or(err, v.Err()); err != nil {
		return v, fmt.Errorf("%s of %s: %w", args[0], addr, err)
	}
	return v, nil
}

// Fields returns the "name: value" lines of a text such as the reply to INFO.
func Fields(text string) map[string]string {
	fields := map[string]string{}
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(line, ":"); ok {
			fields[strings.TrimSpace(name)] = strings.TrimSpace(value)
		}
	}
	return fields
}

// Slots returns the slot table that all nodes at addrs show. It fails if they differ.
func (in *Inspector) Slots(ctx context.Context, addrs ...string) (table SlotTable, err error) {
	for _, addr := range addrs {
		v, err := in.Do(ctx, addr, "CLUSTER", "SLOTS")
		if err != nil {
			return nil, err
		}
		shown, err := ParseSlots(v, addr)
		if err != nil {
			return nil, err
		}
		if table != nil && !slices.Equal(table, shown) {
			return nil, fmt.Errorf("%s and %s show different owners", addrs[0], addr)
		}
		table = shown
	}
	return table, nil
}

// SlotTable holds the address of each slot's owner, or "" for a slot without one.
type SlotTable []string

// Owners returns the distinct owners in the order of their first slots.
func (t SlotTable) Owners() (owners []string) {
	for slot, addr := range t {
		if addr != "" && (slot == 0 || addr != t[slot-1]) && !slices.Contains(owners, addr) {
			owners = append(owners, addr)
		}
	}
	return owners
}

// ParseSlots reads the reply to CLUSTER SLOTS from the node at asked.
func ParseSlots(v resp.Value, asked string) (SlotTable, error) {
	if len(v.Elems) == 0 {
		return nil, fmt.Errorf("%s: the cluster has no slots", asked)
	}
	table := make(SlotTable, ring.Slots)
	for _, line := range v.Elems {
		if len(line.Elems) < 3 || len(line.Elems[2].Elems) < 2 {
			return nil, fmt.Errorf("%s: a line of CLUSTER SLOTS has no owner", asked)
		}
		first, last, owner := line.Elems[0].Int, line.Elems[1].Int, line.Elems[2].Elems
		if first < 0 || last >= ring.Slots || first > last {
			return nil, fmt.Errorf("%s: CLUSTER SLOTS names slots %d to %d", asked, first, last)
		}
		addr := JoinHost(string(owner[0].Str), owner[1].Text(), asked)
		for slot := first; slot <= last; slot++ {
			table[slot] = addr
		}
	}
	return table, nil
}

// JoinHost makes an address. An unknown host means that of the node that was asked.
func JoinHost(host, port, asked string) string {
	if host == "" || host == "?" {
		host, _, _ = net.SplitHostPort(asked)
	}
	return net.JoinHostPort(host, port)
}
