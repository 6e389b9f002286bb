package controlapi

import "github.com/ringcache/ringcache/internal/protocol/topology"

// Layout is the reply to INSPECT VIEW: what the member that was asked knows without
// asking the others.
type Layout struct {
	View       string   `json:"view"`
	Members    []Holder `json:"members"`
	Pins       []PinRun `json:"pins"` // the first 256 runs
	Paused     bool     `json:"paused"`
	KeysLimit  int      `json:"keys_limit"`
	BytesLimit int      `json:"bytes_limit"`
}

// Holder is a member with its share of the slots.
type Holder struct {
	ID     string  `json:"id"`
	Addr   string  `json:"addr"`
	Zone   string  `json:"zone"`
	State  string  `json:"state"`
	Weight float64 `json:"weight"`
	Slots  int     `json:"slots"`
}

// PinRun is a run of pinned slots with one owner.
type PinRun struct {
	First int    `json:"first"`
	Last  int    `json:"last"`
	Addr  string `json:"addr"`
	Group string `json:"group"`
}

// Admin is a member's admin listener, in the reply to INSPECT ADMINS.
type Admin struct {
	ID      string `json:"id"`
	Addr    string `json:"addr"` // of its data port
	Zone    string `json:"zone"`
	Admin   string `json:"admin"`   // host:port
	Console string `json:"console"` // URL; "" if the console is off
}

// The cells of a SlotMap by state.
const (
	CellServed    = '0' + iota
	CellPinned    // and served
	CellImporting // served, while its keys arrive
	CellInherited // served, and taken over from a dead member within the last ten minutes
	CellWaiting   // its owner does not serve it yet
	CellSilent    // it has no owner that answers
	CellUnknown   // in the past: no member has a record of it
)

// SlotMap is the reply to INSPECT MAP.
type SlotMap struct {
	// Cells has a digit for each slot: its state, or its figure on a scale from 0 (nothing)
	// to 9 (that of Top[0]). By owner it has the character '0' + i for Owners[i], and a space for none.
	Cells string       `json:"cells"`
	Top   []SlotFigure `json:"top"` // the greatest first; empty for states
	// TakenMS is when the latest part of a map of the past was recorded.
	TakenMS int64    `json:"taken_ms"`
	Owners  []string `json:"owners"` // addresses; empty unless the map is by owner
}

// SlotFigure is a slot's keys, bytes or microseconds.
type SlotFigure struct {
	Slot  int    `json:"slot"`
	Addr  string `json:"addr"`
	Value int64  `json:"value"`
}

// Logged is a slow or large command, without its values, in the reply to INSPECT LOGS.
type Logged struct {
	Kind    string `json:"kind"` // slow, request, reply
	AtMS    int64  `json:"at_ms"`
	Value   int64  `json:"value"` // microseconds if slow, else bytes
	Command string `json:"command"`
	Key     string `json:"key"` // the first; "" if it has none or the caller may not read it
	Client  string `json:"client"`
	Name    string `json:"name"` // of the client
	DB      int    `json:"db"`   // of the key; -1 if the member runs a release that does not tell
}

// Between is the proposal to go from one View to another.
func Between(change string, from, to *topology.View) *Proposal {
	return &Proposal{change: change, exact: true, from: from, view: to}
}
