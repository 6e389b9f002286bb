// Package browse owns the key browser: RING BROWSE, which lists a cluster's keys by prefix and says which
// prefixes take the memory, and RING PEEK, which describes one key.
//
// It never changes an entry or counts as an access, and one request costs each member a bounded
// number of keys. A key that it is to show and that is still at a previous owner is fetched first.
// Members apply the caller's ACL while they scan, so that neither a page nor a sum
// nor a cursor tells of other keys. Any goroutine may call it.
package browse

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/cluster/transfer"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/transport/acl"
)

// scanWait is how long a member may take. On a busy machine a scan waits for a processor, and for other scans.
const scanWait = 5 * time.Second

// anyDB stands for all databases.
const anyDB = -1

// Options are the parts of a node that the service uses.
type Options struct {
	Addr    string
	Engine  *engine.Engine
	Members *peer.Members
	View    func() *topology.View
	Imports *transfer.Transfer
}

// Service answers for one node.
type Service struct {
	o Options
	// scanning lets one scan run at a time, so that browsing takes one processor at most.
	scanning sync.Mutex
}

// New returns the service.
func New(o Options) *Service { return &Service{o: o} }

// Execute appends the reply to a command whose arity has been checked.
func (s *Service) Execute(c service.Caller, cmd *command.Command, args [][]byte, w *resp.Writer) {
	reply, err := s.answer(c.Rules(), cmd, string(args[2]), args[3:])
	if errors.Is(err, errHidden) {
		w.Error("NOPERM No permissions to access a key")
		return
	}
	controlapi.WriteOutcome(w, reply, err)
}

func (s *Service) answer(rules *acl.Rules, cmd *command.Command, first string, options [][]byte) (any, error) {
	q := query{rules: rules, db: anyDB}
	var names []string
	var then func(query) (any, error)
	switch {
	case cmd.ID == command.RingPeek:
		q.prefix, q.db, names, then = []byte(first), 0, []string{"DB"}, s.peek
	case strings.EqualFold(first, "KEYS"):
		names, then = []string{"PREFIX", "DB", "CURSOR"}, s.keys
	case strings.EqualFold(first, "PREFIXES"):
		names, then = []string{"PREFIX", "DB"}, s.prefixes
	default:
		return nil, fmt.Errorf("syntax error at %.32q: expected KEYS or PREFIXES", first)
	}
	if err := q.parse(options, names); err != nil {
		return nil, err
	}
	return then(q)
}

// query says which keys a caller wants and may see.
type query struct {
	prefix []byte // for PEEK, the key
	db     int
	cursor uint64 // as Engine.Scan has it: a slot and a position
	rules  *acl.Rules
}

// parse reads options, of which names are allowed.
func (q *query) parse(options [][]byte, names []string) error {
	for pair := range slices.Chunk(options, 2) {
		name := strings.ToUpper(string(pair[0]))
		if len(pair) < 2 || !slices.Contains(names, name) {
			return fmt.Errorf("syntax error at %.32q: expected %s, with a value", pair[0], strings.Join(names, " or "))
		}
		n, isNumber := resp.ParseInt(pair[1])
		switch {
		case name == "PREFIX":
			q.prefix = pair[1]
		case name == "DB" && (!isNumber || n < 0 || n >= dbkey.MaxDatabases):
			return fmt.Errorf("DB %.32q must be 0 to %d", pair[1], dbkey.MaxDatabases-1)
		case name == "DB":
			q.db = int(n)
		case !isNumber || n < 0 || slotOf(uint64(n)) >= ring.Slots:
			return fmt.Errorf("CURSOR %.32q must be 0, or that of the previous page", pair[1])
		default:
			q.cursor = uint64(n)
		}
	}
	return nil
}

// wants reports whether the caller asked for a key that it may see.
func (q *query) wants(db dbkey.DB, key []byte) bool {
	return (q.db == anyDB || q.db == int(db)) && bytes.HasPrefix(key, q.prefix)
}

// positionBits is the width of the position in a cursor; the slot stands above it.
const positionBits = 32

func slotOf(cursor uint64) uint64 { return cursor >> positionBits }

func startOf(slot int) uint64 { return uint64(slot) << positionBits }
