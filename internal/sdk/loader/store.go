package loader

import (
	"context"
	"strconv"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// Store is the cluster as a cache sees it. Its methods bound their own time.
type Store interface {
	// Read is Do for one read, without allocations.
	Read(ctx context.Context, key string, now time.Time, leeway Leeway) Reply
	// Do executes ops, in any order, and sets their replies.
	Do(ctx context.Context, ops []Op)
	// DoParts is Do for the parts of large values.
	DoParts(ctx context.Context, ops []Op)
	// SlotOwner returns the node that a slot's operations go to, as Reply.Node names it. It does no I/O.
	SlotOwner(slot uint16) string
	// Nodes lists the current owners of slots, sorted.
	Nodes(ctx context.Context) ([]string, error)
	// DoNode sends a command to one of them.
	DoNode(ctx context.Context, addr string, args ...string) (resp.Value, error)
}

// Verb is what an Op does.
type Verb uint8

const (
	Read Verb = iota
	Write
	Delete
	// Swap stores Value if the key holds Old. On either side nil means no entry.
	Swap
)

// Op is one operation on one key.
type Op struct {
	Verb       Verb
	Key        string
	Old, Value []byte
	TTL        time.Duration
	Leeway     Leeway // of a Read
	plain      bool   // Value is an answer in the plain format
	forced     bool   // it is the fill of a Refresh
	Reply
}

// Leeway says who may answer a read in place of the key's owner. Reads that decide about leases and
// fills have none.
type Leeway struct {
	// Near lets a near cache on the way answer. It marks the first read of a Get.
	Near bool
	// Replica is how far behind a replica may be that answers for a failing owner; 0 if none may.
	Replica time.Duration
}

// OnlyFills tells whether the operation is part of a read: a lease, or the fill of a missing key.
func (o *Op) OnlyFills() bool { return o.Verb == Swap && !o.forced }

// StoresAnswer tells whether the operation stores what readers will be given, and not a lease.
func (o *Op) StoresAnswer() bool { return o.plain || isAnswer(o.Value) }

func isAnswer(entry []byte) bool {
	e, err := parseEnvelope(entry)
	return err == nil && e.kind != kindLease
}

// Reply is the outcome of an Op.
type Reply struct {
	Data    []byte // what Read found; nil if the key is missing
	Stored  bool   // a Write or Swap took effect
	Copy    bool   // a replica answered
	Foreign bool   // Read found a list, a hash or the like
	Silence Silence
	Node    string
	Err     error
}

// Silence tells the failures that may be a mere delay from the others.
type Silence uint8

const (
	NotSilent Silence = iota
	Late              // a timeout of a node whose breaker is closed
	Silent            // its breaker is open, or a second look has timed out too
)

// SecondLookTime is the timeout of reads that are repeated after a late reply. It is a little more than a
// breaker needs to open.
const SecondLookTime = 200 * time.Millisecond

type secondLookKey struct{}

// IsSecondLook tells a Store that the operations of ctx get SecondLookTime.
func IsSecondLook(ctx context.Context) bool { return ctx.Value(secondLookKey{}) != nil }

// ReplyOf interprets a server's answer that is not an error.
func ReplyOf(v resp.Value) Reply {
	if v.Kind == resp.Bulk {
		return Reply{Data: v.Str}
	}
	return Reply{Stored: v.Kind == resp.SimpleString}
}

const swapScript = `if redis.call('GET',KEYS[1])~=ARGV[1] then return false end ` +
	`return redis.call('SET',KEYS[1],ARGV[2],ARGV[3],ARGV[4])`

// Command spells the operation out. script is for servers without SET IFEQ.
func (o *Op) Command(script bool) [][]byte {
	key := []byte(o.Key)
	switch o.Verb {
	case Read:
		return [][]byte{[]byte("GET"), key}
	case Delete:
		return [][]byte{[]byte("DEL"), key}
	}
	unit, ms := []byte("PX"), strconv.AppendInt(nil, max(o.TTL.Milliseconds(), 1), 10)
	if o.Value == nil {
		unit, ms = []byte("PXAT"), []byte("1") // a deadline in the past deletes the key
	}
	set := [][]byte{[]byte("SET"), key, o.Value, unit, ms}
	switch {
	case o.Verb == Write:
		return set
	case o.Old == nil:
		return append(set, []byte("NX"))
	case script:
		return [][]byte{[]byte("EVAL"), []byte(swapScript), []byte("1"), key, o.Old, o.Value, unit, ms}
	}
	return append(set, []byte("IFEQ"), o.Old)
}
