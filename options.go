package ringcache

import (
	"context"
	"log/slog"
	"time"

	"github.com/ringcache/ringcache/diagnostics"
	"github.com/ringcache/ringcache/eviction"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// Discovery finds seeds: the addresses (host:port) of nodes that may be members of the
// cluster. The node's own address may be among them.
type Discovery = interface {
	Seeds(ctx context.Context) ([]string, error)
}

// Scripts runs Lua for EVAL. The only implementation is
// [github.com/ringcache/ringcache/lua.New].
type Scripts = exec.Scripts

// Diagnostics say what a node records about its own work, see [diagnostics.Options].
type Diagnostics = diagnostics.Options

const (
	// ProfileProduction is the only value of Options.Profile.
	ProfileProduction = setting.ProfileProduction
	// NoReplicas is the Options.Replicas of a cluster without replicas.
	NoReplicas = setting.NoReplicas
)

// Defaults of Options.
const (
	DefaultMaxMemory    = setting.DefaultMaxMemory // 256 MiB
	DefaultMaxValue     = 256 << 10                // bytes
	DefaultMaxClients   = 10000
	DefaultOutputLimit  = 64 << 20                   // bytes per connection
	DefaultJoinTimeout  = setting.DefaultJoinTimeout // 10 s
	DefaultClusterName  = "ringcache"
	DefaultTracking     = 1_000_000 // keys
	DefaultWarmRate     = 5000      // keys per second; the floor of the pace while WarmRate is 0
	DefaultWarmBytes    = 64 << 20  // bytes per second; likewise
	DefaultJoinSteps    = 8
	DefaultJoinTime     = 10 * time.Minute
	DefaultDrainTimeout = setting.DefaultDrainStall // 1 min, for a drain that makes no progress
	DefaultDrainLimit   = setting.DefaultDrainLimit // 1 h, for one that does
)

// Limits of Options.
const (
	MaxClusterName   = setting.MaxClusterName   // bytes
	MinClusterSecret = setting.MinClusterSecret // bytes; a shorter secret could be guessed from recorded gossip
	MaxJoinSteps     = setting.MaxJoinSteps
	MaxLoops         = server.MaxLoops
	MaxReplicas      = topology.MaxReplicas
	MaxMemoryLimit   = engine.MaxBytesLimit // 1 TiB
)

// OwnsNothing is the Options.Weight of a node that takes no slots.
const OwnsNothing = -1

// Options configure a node. A zero field selects its default, and the zero value is a
// cache for this process only, without a listener. Open never modifies them.
type Options struct {
	// Profile changes nothing, since the defaults are the production setup.
	Profile string

	// Addr is the host:port to listen on for clients and other nodes. Port 0 picks a
	// free one. If Addr is empty, the node stays alone and is reached only through
	// the methods of Node.
	Addr string
	// Advertise is the host name or IP, with an optional port, at which clients and
	// other nodes reach this node. It defaults to the listener's address or, if that is
	// 0.0.0.0, to the local address that leads to a seed or to the default route.
	Advertise string
	// GossipAddr is the ip:port for gossip over TCP and UDP. It defaults to Addr with
	// 10000 added to the port, or with any free port if that of Addr is 0.
	GossipAddr string
	// SourceAddr is the local IP for connections to other nodes, like Redis's
	// bind-source-addr. It must be of their family (IPv4 or IPv6). UDP gossip uses
	// GossipAddr instead. By default the system chooses.
	SourceAddr string
	// Seeds are addresses of members to join. A node without any seeds starts a new
	// cluster, which others may join.
	Seeds []string
	// Discovery is asked for more seeds whenever one is needed. Package discovery
	// supports files, DNS, etcd and Consul. If it is also a Registrar, the node
	// registers itself.
	Discovery Discovery
	// ExpectedMembers is how many nodes should run, as in "3", or "file:PATH" for a file with that number, which
	// may change at any time. While there are fewer, a stopped node is warned of even if Discovery drops it.
	ExpectedMembers string
	// Scripts enables EVAL and its relatives. They are refused by default, so that a
	// program without scripts links no interpreter.
	Scripts Scripts
	// JoinTimeout is how long Open tries to reach a seed; default 10 s. A node that is
	// one of its own seeds then starts alone, unless a seed answers with an error. It
	// does so after one second if nothing listens at the other seeds.
	JoinTimeout time.Duration
	// KeepJoining makes a node that cannot start alone keep trying after JoinTimeout,
	// until the context of OpenContext ends or every seed refuses it.
	KeepJoining bool
	// StartWhileDown lets Open return after two seconds although the seeds or the Discovery do not
	// answer. The node keeps trying in the background. Until it has joined, it owns no slots and is
	// not Ready, and groups and typed caches act as in any outage. Give Addr a host, or the search for
	// its own address can take JoinTimeout too.
	StartWhileDown bool
	// GossipTCP sends gossip over TCP only, for networks without UDP. It must be the
	// same on all nodes.
	GossipTCP bool
	// Standalone turns gossip off: the node listens but never has peers.
	Standalone bool
	// Single makes a standalone node stand in for a Redis without cluster support: commands,
	// transactions and scripts may use any keys together. It implies Standalone.
	Single bool

	// ClusterName is shared by all members; default "ringcache".
	ClusterName string
	// ClusterSecret is shared by all members. It authenticates them and encrypts gossip.
	// It has at least MinClusterSecret bytes, and is optional only on loopback. Without
	// it, members prove to each other that they have the same Password.
	ClusterSecret string
	// AcceptedSecrets are up to four further secrets that members may prove, or passwords of
	// members without a secret. They let you change either node by node: see docs/operate/security.md.
	AcceptedSecrets []string
	// DataDir keeps the node ID, pins and weight across restarts, and by default the
	// entries too. Without it, the ID is derived from the cluster name and address.
	DataDir string
	// WarmDir keeps the entries across a clean restart; default DataDir, "off" for none.
	// In shared memory, such as /dev/shm, the file is the cache's memory: it takes
	// MaxMemory from the start and needs no loading. Elsewhere up to MaxMemory bytes are
	// written at the end and read at the start. After a crash a node starts empty. In a
	// cluster it drops entries that may have changed while it was away. A second
	// process that opens the same file fails with ErrConfig.
	WarmDir string
	// ServeUnverified serves the entries of a warm file, and lets them fade, even if a node
	// that is missing may have changed them. By default they are withheld until it is back.
	ServeUnverified bool
	// AwaitMembers keeps sessions through a stop of all nodes. Until every node is back, reads and renewals
	// that miss a key of a class fail with ErrUnavailable, for at most this long after the first node began to
	// serve; default 20 s. With a negative value they miss.
	AwaitMembers time.Duration
	// ReturnWithin is how long a member may take to save and load its warm file, at most an hour. The others wait
	// so long before they evict for replicas, and the file stays usable. By default that is two minutes and ten.
	ReturnWithin time.Duration
	// Weight is the node's share of the slots relative to others; default 1, at most
	// 100. With OwnsNothing, or any negative weight, it takes none. A weight that was
	// set at run time and saved in DataDir overrides this field until the field changes.
	Weight float64
	// JoinSteps is the number of steps in which slots move when the node joins or
	// leaves a cluster that holds data; at most 64, 1 for all at once. By default it takes
	// as few as the entries need, up to 8. Nodes that need more than one take turns.
	JoinSteps int
	// JoinTime limits a join from its first step; default 10 min. After that the node
	// takes all its slots. It also limits the wait for another node's stalled join.
	JoinTime time.Duration
	// DrainTimeout limits how long Drain hands over slots and entries. By default it
	// allows an hour, but gives up after a minute without progress. What is left
	// behind is logged. If set, it also replaces the shorter limit of Close.
	DrainTimeout time.Duration
	// Zone is the node's availability zone, at most 32 bytes.
	Zone string
	// Replicas is the number of other nodes that keep copies of this node's entries,
	// up to MaxReplicas; default 1, and NoReplicas for none. It should be the same on all nodes.
	// Copies are asynchronous, so the last milliseconds of changes are lost when a node dies. They
	// count against MaxMemory where they are kept. A second copy goes to another zone if
	// there is one.
	Replicas int
	// AfterCrash says what becomes of copies when their owner has crashed. With "keep" (default)
	// they stay, as in Redis, and changes that had not reached them are undone. With "fade" they
	// are removed after five to ten minutes unless they are overwritten. It should be the same on all nodes.
	AfterCrash string
	// ReplicaMemory is the fraction of MaxMemory that a full node spends on copies of the
	// hottest keys; default 0.25, at most 0.75.
	ReplicaMemory float64
	// RefreshHints is "auto" (default) or "off". With "auto", clients that reload their slot table only
	// when redirected get one MOVED to the same node after a crash, for a read that arrives alone.
	RefreshHints string

	// Placement is "ring" (default), "ring-unbounded", "modulo" or "contiguous". Tokens
	// is the number of virtual nodes per unit of weight (default 160, at most 4096).
	// Bound limits a node's load relative to the mean (default 1.05, at least 1, +Inf
	// for no limit). All three must be the same on all nodes.
	Placement string
	Tokens    int
	Bound     float64
	// PlaceSlots replaces the built-in placements, and ignores Tokens and Bound. All
	// nodes need the same one, under a name of its own of at most 32 characters. It is
	// called for every actual or planned change of members and must not panic. Pins
	// override its result. A changed rule needs a new name, and a stop of all nodes.
	PlaceSlots SlotPlacement

	// MaxMemory limits keys, values, their overhead and connection buffers, in bytes;
	// default 256 MiB, at most MaxMemoryLimit. The first 16 MiB of buffers do not count.
	// Further buffers evict entries within 100 ms, up to half of MaxMemory.
	MaxMemory int64
	// WholeProcess says that the process runs nothing but this node. All memory of the
	// Go runtime above 28 MiB then counts like buffers, and the process stays within
	// MaxMemory plus 48 MiB. Set GOMEMLIMIT or call debug.SetMemoryLimit yourself.
	WholeProcess bool
	// MaxValue limits one value, in bytes; default 256 KiB, and with Single 16 MiB or a quarter
	// of MaxMemory. An operator can override it with RING MAXVALUE.
	MaxValue int
	// MaxCollection limits one hash, set, sorted set, list or bitmap, in bytes; default 64 MiB, with Single
	// half of MaxMemory within 64 MiB and 1 GiB. None may take more than half of MaxMemory.
	MaxCollection int
	// SparedCollections is the fraction of MaxMemory up to which collections without a TTL are
	// evicted last, since tag indexes live in them. Default 0.75, at most 0.9; negative for none.
	SparedCollections float64
	// Policy is the eviction policy, one of Policies(). The default is "s3fifo", or
	// "custom" if Eviction is set.
	Policy string
	// Eviction is the program's own eviction policy. Its methods
	// are called while the cache holds locks. It does not decide which keys keep their replicas:
	// a crash of a full node can lose its whole share of the keys that the policy keeps. Name
	// those keys in KeyClasses too.
	Eviction EvictionPolicy
	// KeyClasses name the keys that stay under every policy, and keep their replicas, within a quota. An
	// example is "logins high session:* cart:* quota=10%"; see docs/reference/eviction.md. They apply
	// beside the classes that operators have set for the cluster, and should be the same on all nodes.
	// Every node also has the stock class "sessions". A class of that name replaces it, and "sessions off" removes it.
	KeyClasses []string
	// Compress names the keys whose values are compressed when memory is nearly full, for
	// example "product:*"; see docs/operate/compression.md. These rules apply beside those
	// that operators have set for the cluster, and should be the same on all nodes.
	Compress []string
	// ProtectRules spare the database the duplicate loads of Redis and memcached clients, for example
	// "page:* collapse=500ms"; see docs/develop/protect.md. They apply beside the rules that operators
	// have set for the cluster, and should be the same on all nodes.
	ProtectRules []string

	// Password is that of the user "default", for AUTH and HELLO; none if empty.
	Password string
	// Users are additional users, each a line of ACL rules such as "alice on >secret
	// ~app:* +@read". They must be the same on all nodes.
	Users []string
	// ACLFile, instead of Users, is an existing file of such lines, each preceded by
	// "user". ACL LOAD and ACL SAVE use it. A user "default" in it overrides Password.
	ACLFile string
	// ProtectedMode "yes", the default, refuses clients of other machines while the user
	// "default" has no password; members and proxies that prove the ClusterSecret are
	// admitted. With "no", anybody who reaches Addr is.
	ProtectedMode string
	// IdleTimeout closes the connection of a client that has sent nothing for so long,
	// unless it is subscribed. By default there is no limit.
	IdleTimeout time.Duration
	// MaxClients limits client connections; default 10000. It is reduced if the open
	// file limit is too low. Further clients get an error and are disconnected.
	MaxClients int
	// MaxClientsPerAddress limits the connections from one IP address, except
	// loopback. By default there is no limit.
	MaxClientsPerAddress int
	// OutputLimit limits the unsent replies of one connection, in bytes; default
	// 64 MiB. A connection that exceeds it is closed.
	OutputLimit int
	// BufferLimit limits the bytes of incomplete commands and unsent replies across all
	// connections, not counting 16 KiB for each. The default is a quarter of MaxMemory,
	// but at least 64 MiB and twice MaxValue. A client that needs more gets RCBUSY, or
	// is disconnected if it does not read. Other nodes count, but are never refused.
	BufferLimit int64
	// Databases is how many numbered databases the clients of the port can select; default 16, at
	// most 1024. Give all members the same. The methods of Node work in database 0.
	Databases int
	// ScriptTime limits the processor time of one script. The default is 250 ms, and more for a
	// script that reads a large collection or goes through many keys.
	ScriptTime time.Duration
	// LuaTimeLimit raises the 250 ms from which the default of ScriptTime grows, to at most a minute.
	LuaTimeLimit time.Duration
	// ScriptMemory limits the bytes that one script allocates. The default is 16 MiB of strings
	// and 48 MiB of tables, and more for a script that reads a large collection.
	ScriptMemory int64
	// TrackingKeys limits the keys remembered for CLIENT TRACKING; default 1,000,000.
	// Above this number, or an eighth of MaxMemory (8 to 128 MiB), some keys are invalidated early.
	TrackingKeys int
	// KeyspaceEvents selects the keyspace notifications for this node's subscribers, as
	// in Redis's notify-keyspace-events, for example "Ex"; default none.
	KeyspaceEvents string

	// HotKeySample makes the node count one access in so many to find hot keys; default 16,
	// and fewer under heavy load. 1 counts all, and a negative value turns detection off.
	HotKeySample int
	// HotKeyRules say what is done about hot keys, for example "pay:* never"; see
	// docs/develop/hot-keys.md. They apply beside the rules that operators have set for the cluster,
	// and should be the same on all nodes. A rule also lets plain reads of its hot keys come from
	// a near cache; see NearPlain.
	HotKeyRules []string

	// WarmRate and WarmBytes limit the background import of slots, per second and
	// previous owner; by default it goes as fast as the latency of requests allows.
	// Keys that requests need are fetched at once. They are unrelated to WarmDir.
	WarmRate, WarmBytes int

	// LinkSecret is shared by all nodes of linked clusters, and opens nothing but the link; see
	// docs/operate/two-data-centres.md. It has at least MinClusterSecret bytes.
	LinkSecret string
	// LinkBytes is how many bytes of values the node takes from linked clusters per second;
	// default 8 MiB. With a negative value only deletes travel.
	LinkBytes int64
	// LinkBacklog is how many bytes of changed keys the node keeps for each linked cluster that
	// cannot be reached; default 1 % of MaxMemory, at least 8 MiB.
	LinkBacklog int64

	// IO is how connections are served: "uring" (Linux 5.19 or later) and "epoll"
	// (Linux) use event loops, "std" uses one goroutine per connection. The default,
	// "auto", picks the first that works. Open fails if the chosen one is not available.
	IO string
	// Loops is the number of event loops, at most 256; default one per available CPU.
	Loops int
	// HoldProcessors lets each loop keep its processor while it waits, which saves work
	// when few connections are ready at once. Use it only in a process that does little
	// else and has set GOMAXPROCS above Loops.
	HoldProcessors bool
	// BatchDelay is the longest time that a busy loop waits for more requests, with HoldProcessors;
	// default 60 µs, at most 2 ms. A longer one saves CPU and adds latency. Negative: it never waits.
	BatchDelay time.Duration

	// TLSCert and TLSKey are PEM files that turn on TLS for clients and nodes, so all
	// nodes need them. With TLSCA, clients and nodes must present a certificate from one
	// of the CAs in that file. Changed files are reloaded within 10 s, or at once by
	// ReloadTLS. Gossip does not use TLS: ClusterSecret encrypts it.
	TLSCert, TLSKey, TLSCA string
	// TLSClientCert and TLSClientKey are used to connect to other nodes, if TLSCert is
	// valid for servers only.
	TLSClientCert, TLSClientKey string
	// TLSAuthClients says whether clients need a certificate from TLSCA: "yes" (the
	// default), "no", or "optional", which verifies one if it is shown.
	TLSAuthClients string

	// ProbeInterval is the time between probes of other nodes, 100 ms to 1 min; default 1 s.
	ProbeInterval time.Duration
	// ProbeTimeout is the wait for an answer, 10 ms to ProbeInterval; default half of that.
	ProbeTimeout time.Duration
	// SuspicionMult scales how long a silent node stays suspect, 1 to 20; default 4.
	SuspicionMult int
	// HoldDown is how long a silent node then keeps its slots, up to 1 min; default 3 s.
	HoldDown time.Duration
	// TakeoverAfter replaces a node or a zone that has been silent this long, and at least 1.5 s beyond HoldDown,
	// if most members agree; up to 1 min. Default 5 s; a negative value turns it off.
	TakeoverAfter time.Duration
	// SteadyAfter gives this node weight 0 when it was replaced for silence twice within ten times this long,
	// until it has run this long without a break; up to 1 h. Default 1 min; a negative value turns it off.
	SteadyAfter time.Duration

	// Diagnostics configure SLOWLOG, COMMANDLOG, LATENCY, CLUSTER SLOT-STATS and DEBUG.
	Diagnostics Diagnostics
	// Version is the redis_version that HELLO and INFO report; default "7.4.0".
	Version string
	// NearBytes bounds the near cache, beside MaxMemory; default 64 MiB, and a negative value turns
	// it off. It answers this node's groups for hot keys of other nodes, at most 600 ms behind the
	// writes of others (1 s at level 2) and never behind its own. See docs/develop/hot-keys.md.
	NearBytes int
	// NearPlain lets the near cache answer Get, MGet and GetMany too. Without it they use it only
	// with AllowNear, or for a key that a hot-key rule or pin covers.
	NearPlain bool
	// Logger receives the log; by default nothing is logged.
	Logger *slog.Logger
}

// Eviction by a policy of the program.
type (
	// EvictionPolicy decides what leaves when memory is needed.
	EvictionPolicy = eviction.Policy
	// EvictionWrite is an entry on its way in, as an EvictionPolicy sees it.
	EvictionWrite = eviction.Write
	// EvictionSegment is a run of entries of one class.
	EvictionSegment = eviction.Segment
	// EvictionRecord is an entry of a segment that is being emptied.
	EvictionRecord = eviction.Record
	// Verdict is what becomes of such an entry.
	Verdict = eviction.Verdict
)

// What an EvictionPolicy may say, and the limit of its classes.
const (
	Drop       = eviction.Drop
	Keep       = eviction.Keep
	Demote     = eviction.Demote
	MaxClasses = eviction.MaxClasses
)

// DebugCommands lists the values that Diagnostics.DebugCommand takes.
func DebugCommands() []string { return setting.DebugCommands() }

// IOs lists the values that Options.IO takes.
func IOs() []string { return server.IOs() }

// Policies lists the eviction policies that Options.Policy takes.
func Policies() []string { return engine.Policies() }

// Buffers returns the effective BufferLimit.
func (o Options) Buffers() int64 { return setting.Values(o).WithDefaults().BufferLimit }
