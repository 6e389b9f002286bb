package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

const (
	streamTimeout = 3 * time.Second // of memberlist's TCP exchanges
	pushPullEvery = 15 * time.Second
	toTheDead     = 30 * time.Second // memberlist goes on gossiping to the dead
)

// Options configure Start. Zero values mean the defaults given.
type Options struct {
	// Self is the own entry: ID, Boot, State, Weight, Zone, Host and Port. An
	// empty Host means the gossip IP. Gossip is filled in.
	Self topology.Member
	// Cluster is the name that every member shares, at most 255 bytes; it
	// labels every gossip packet.
	Cluster string
	// Keyring encrypts gossip; nil means plain text.
	Keyring *Keyring
	// Bind is the gossip address ip:port, for TCP and, without TCPOnly, UDP; port 0
	// picks one.
	Bind string
	// Advertise is the IP at which peers reach the gossip port; OwnName finds it for a
	// host name. Empty means the IP of Bind.
	Advertise string
	// Source is the IP that streams to peers leave from; nil: the system's choice.
	// Packets over UDP leave from Bind.
	Source net.IP
	// Sockets are used instead of opening Bind; may be nil.
	Sockets *Sockets

	// TCPOnly sends gossip over TCP connections instead of UDP packets, where the
	// network has no UDP. All members must do the same.
	TCPOnly bool

	ProbeInterval time.Duration // between gossip probes; default 1s
	ProbeTimeout  time.Duration // of one gossip probe; default 500ms
	SuspicionMult int           // default 4
	HoldDown      time.Duration // how long a death is held; default 3s
	// TakeoverAfter is the silence that proves a death if most members report it; 0 or less: none does.
	TakeoverAfter time.Duration

	Discovery Discovery // nil: no seeds
	Prober    Prober    // required
	// Empty tells the others that this process has nothing of its previous one, and wants no place kept.
	Empty bool
	// AwaitDropped returns true once all members have heard of a Leave, and false if ctx ends before. It may be nil.
	AwaitDropped func(ctx context.Context) bool
	// OthersReach tells whether most of the other members get at the data of a peer. It is asked
	// when a dead peer that gossip calls alive stays silent. nil: only an own dial revives a peer.
	OthersReach func(ctx context.Context, peer topology.Member) bool
	// Spared tells whether this node has promised not to declare a member dead for its silence just now, nor to take it back.
	// It must not block. nil: never.
	Spared func(topology.NodeID) bool
	// Congested tells whether many members answer slowly, and the one at an address may be among them. Its dial then
	// waits longer. nil: never.
	Congested func(addr string) bool
	// Lag is told how late each tick is; may be nil.
	Lag *timing.Peak
	// OnChange gets the latest snapshot after one or more changes, but not the one at
	// Start. It has a goroutine of its own and may block; Close waits for it.
	OnChange func(Snapshot)

	Transport memberlist.Transport // for tests; nil: TCP and UDP on Bind
	Now       func() time.Time     // the detector's clock; default time.Now
	Seed      uint64               // of jitter; 0: taken from Self.Boot
	Logger    *slog.Logger         // default: discards

	record func(now time.Time, ev event, actions []action) // for tests: every step of the detector

	// OnTheSecond puts a tick, and the dial of one watched peer, on the full second. Rows of history
	// wake both processes then, and a wake-up costs more than either job. For the same reason, the
	// other ticks go with the rounds of gossip.
	OnTheSecond bool
	// OnRounds, if not nil, is told when the rounds of gossip begin, which wake the process every
	// 100 ms from then on. It must not block.
	OnRounds func(started time.Time)
}

// withDefaults returns o with defaults filled in, or all its faults at once.
func (o Options) withDefaults() (Options, error) {
	o.ProbeInterval = cmp.Or(o.ProbeInterval, time.Second)
	o.ProbeTimeout = cmp.Or(o.ProbeTimeout, o.ProbeInterval/2)
	o.SuspicionMult = cmp.Or(o.SuspicionMult, 4)
	o.HoldDown = cmp.Or(o.HoldDown, 3*time.Second)
	if o.Now == nil {
		o.Now = time.Now
	}
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	o.Keyring = cmp.Or(o.Keyring, NewKeyring())
	o.Lag = cmp.Or(o.Lag, new(timing.Peak))
	o.Seed = cmp.Or(o.Seed, o.Self.Boot)
	var faults []error
	add := func(format string, args ...any) {
		faults = append(faults, fmt.Errorf("%w: "+format, append([]any{errs.ErrConfig}, args...)...))
	}
	if o.Prober == nil {
		add("membership needs a Prober")
	}
	if n := len(o.Cluster); n > memberlist.LabelMaxSize {
		add("cluster name has %d bytes, limit %d", n, memberlist.LabelMaxSize)
	}
	if o.ProbeInterval < 100*time.Millisecond || o.ProbeInterval > time.Minute {
		add("probe interval is %s, must be 100ms to 1m", o.ProbeInterval)
	}
	if o.ProbeTimeout < 10*time.Millisecond || o.ProbeTimeout > o.ProbeInterval {
		add("probe timeout is %s, must be 10ms to the probe interval (%s)", o.ProbeTimeout, o.ProbeInterval)
	}
	if o.SuspicionMult < 1 || o.SuspicionMult > 20 {
		add("suspicion multiplier is %d, must be 1 to 20", o.SuspicionMult)
	}
	if o.HoldDown < 0 || o.HoldDown > time.Minute {
		add("hold-down is %s, must be 0 to 1m", o.HoldDown)
	}
	if o.Transport == nil {
		if _, err := netip.ParseAddrPort(o.Bind); err != nil {
			add("gossip address %q is not ip:port", o.Bind)
		}
	}
	return o, errors.Join(faults...)
}

// dialTimeout bounds one own dial.
func (o *Options) dialTimeout() time.Duration { return max(timing.Answer, 2*o.ProbeTimeout) }

// config is what memberlist gets, except for the keys: see lazyList.start.
func (o *Options) config(d *delegate, t *transport, logger *log.Logger) *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	c.Name, c.Label = d.self, o.Cluster
	c.Transport, c.Logger = t, logger
	c.Delegate, c.Events, c.Ping, c.Alive = d, d, d, d
	c.DisableTcpPingsForNode = d.probeFailed
	c.ProbeInterval, c.ProbeTimeout = o.ProbeInterval, o.ProbeTimeout

	// Above the number of members minus two, memberlist expects no
	// confirmations of a suspicion any more and uses the shortest timeout from
	// the start, however great the multiplier. Below, an unconfirmed suspicion
	// lasts SuspicionMaxTimeoutMult times as long: twice, not the default six
	// times, so that memberlist notices a black hole before we do without it.
	c.SuspicionMult, c.SuspicionMaxTimeoutMult = o.SuspicionMult, 2
	// Doubting itself, memberlist slows its probes down by up to this factor.
	// Our own dials and the mass guard do the doubting here.
	c.AwarenessMaxMultiplier = 3

	// Of 8 nodes started at once, one missed a join in 7 of 150 simulated starts
	// with the default of 4, and learned of it in the next full sync only.
	c.RetransmitMult = 8
	// A joining node serves nothing until everybody has heard of it, which takes several
	// rounds in a large cluster. A round without news sends nothing.
	c.GossipInterval = timing.Tick
	c.EnableCompression = false // packets are small: it costs time and gains nothing
	c.TCPTimeout = streamTimeout
	c.PushPullInterval = pushPullEvery
	c.GossipToTheDeadTime = toTheDead
	// Names hold the incarnation, so nobody ever has a reason to take over the
	// name of a dead node under another address.
	c.DeadNodeReclaimTime = 0
	c.RequireNodeNames = false // a rejoin knows an address only

	c.BindPort = t.port
	c.AdvertiseAddr, c.AdvertisePort = o.Advertise, t.port
	return c
}
