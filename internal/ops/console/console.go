// Package console owns the web console: its pages, its sessions, and the JSON API between
// them. Every figure and every change is a RING command, run through Source as the user
// who has logged in. Only deletions go through Deleter, after a check of that user's rules.
//
// It never keeps users of its own, stores a value, or begins anything while nobody looks. A
// Console may be used from any goroutine. DESIGN.md says which file does what.
package console

import (
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/acl"
)

// Bounds of what pages may cost.
const (
	maxRequests = 16        // at a time
	maxLogins   = 2         // of those in one lane, since a login may be made to wait
	loginLanes  = 7         // chosen by address; together they leave room for pages
	maxSessions = 32        // that have asked within seatTime
	maxAnswer   = 256 << 10 // bytes of JSON
	maxBody     = 64 << 10  // bytes of a request
)

// Source is the node. Its methods are documented on server.Local.
type Source interface {
	Open() bool
	Login(from netip.AddrPort, user, password string) bool
	Rules(user string) *acl.Rules
	May(user string, words ...string) bool
	Ring(from netip.AddrPort, user string, words ...string) (resp.Value, error)
}

// Options configure a Console.
type Options struct {
	Cluster string
	Single  bool // the node takes no members
	// Secret seals sessions, so that every member accepts them. Without it they hold for
	// this process only.
	Secret string
	// Accepted are the secrets that other members may seal with while Secret is being changed.
	Accepted []string
	// These describe the node's data port, for the commands that pages offer to copy.
	Addr        string
	TLS         bool
	CA          string // the file of a private authority
	ClientCerts bool   // clients need certificates
	// Hosts are the names that the console answers to, beside localhost and IP addresses.
	Hosts []string
	// Bound is the IP address of the listener, if it has only one. Loopback does not reach such a
	// listener: a browser or an SSH tunnel on this machine comes from that same address.
	Bound netip.Addr
	// Deleter may be nil, and then nobody can delete keys.
	Deleter Deleter
	// Disabled are the commands that the node refuses to all clients.
	Disabled []command.ID
	// Proxies are trusted to protect what they forward.
	Proxies []netip.Prefix
	// ClusterReport is RING HISTORY PICTURE before it is encoded, which every poll would pay for
	// twice. It is called only for users who may run that command.
	ClusterReport func(atMS int64) (*diagnose.ClusterReport, error)
	// Spent calls Console.Spent at all members, this one included, and reports whether any said yes.
	// If it is nil, only this console is asked.
	Spent func(id string, spend bool) bool
	// LastingTicket, if set, logs the default user in any number of times, for as long as the data
	// port is open to everybody. It is for a development cluster.
	LastingTicket string
	// OnLogin is told of every login that succeeds.
	OnLogin func(user string, from netip.Addr)
}

// Console serves the paths below /console/.
type Console struct {
	o        Options
	node     Source
	origins  http.CrossOriginProtection
	sealer   sealer
	assets   func() map[string]*answer
	cache    cache
	seats    expiring     // sessions that are in use
	tickets  expiring     // sealed sessions, by the word in a link
	spent    expiring     // sessions that have logged in or out, and plans that were confirmed
	period   atomic.Int64 // between two cluster reports, in ns
	incident atomic.Bool  // history had one in the latest cluster report
	degraded atomic.Bool  // said the latest status
	requests atomic.Int32
	logins   [loginLanes]atomic.Int32

	deletions deletions
}

// New returns the console of a node.
func New(node Source, o Options) *Console {
	c := &Console{o: o, node: node, sealer: newSealer(o.Cluster, o.Secret, o.Accepted), assets: sync.OnceValue(loadAssets),
		seats:   expiring{limit: maxSessions, life: seatTime},
		tickets: expiring{limit: maxTickets, life: time.Minute},
		spent:   expiring{limit: maxSpent, life: sessionTime}}
	if o.Spent == nil {
		c.o.Spent = c.Spent
	}
	return c
}

// Close waits for the commands that are still running for pages, and cuts deletions short.
func (c *Console) Close() {
	c.deletions.close()
	c.cache.close()
}

// call is a request that has passed the guard.
type call struct {
	*http.Request
	w http.ResponseWriter
	visitor
	session
}

func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	protect(w.Header())
	defer c.requests.Add(-1)
	if c.requests.Add(1) > maxRequests {
		refuse(w, r, busy("requests at a time", maxRequests))
		return
	}
	a, err := c.route(&call{Request: r, w: w})
	if err != nil {
		refuse(w, r, err)
		return
	}
	a.send(w, r)
}

func (c *Console) route(r *call) (a *answer, err error) {
	if r.visitor, err = c.admit(r.Request); err != nil {
		return nil, err
	}
	name, api := strings.CutPrefix(strings.TrimPrefix(r.URL.Path, "/console/"), "api/")
	if !api {
		a = c.assets()[name]
		if a == nil || r.Method == http.MethodPost {
			return nil, errNotFound
		}
		return a, nil
	}
	route := r.Method + " " + name
	if handle := beforeLogin[route]; handle != nil {
		return handle(c, r)
	}
	if err := c.authenticate(r); err != nil {
		return nil, err
	}
	if handle := afterLogin[route]; handle != nil {
		return handle(c, r)
	}
	if r.Method == http.MethodGet {
		return c.read(r, name)
	}
	return nil, errNotFound
}

// The routes of the API, beside those of queries.
var (
	beforeLogin = map[string]func(*Console, *call) (*answer, error){"POST login": (*Console).login, "POST logout": (*Console).logout}
	afterLogin  = map[string]func(*Console, *call) (*answer, error){
		"GET session": (*Console).describe, "POST plan": (*Console).plan, "POST confirm": (*Console).confirm,
		"POST deletion": (*Console).deletionState}
)

// Routes lists the API as a method and a name below /console/api/, such as "GET view".
func Routes() []string {
	routes := slices.AppendSeq(slices.Collect(maps.Keys(beforeLogin)), maps.Keys(afterLogin))
	for name := range queries {
		routes = append(routes, "GET "+name)
	}
	slices.Sort(routes)
	return routes
}

// Changes returns what "POST plan" takes: each kind of change, with its number of arguments.
func Changes() map[string]int {
	args := map[string]int{}
	for name, k := range kinds {
		args[name] = k.args
	}
	return args
}
