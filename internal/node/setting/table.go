package setting

import (
	"context"
	"io/fs"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"github.com/ringcache/ringcache/diagnostics"
	"github.com/ringcache/ringcache/eviction"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/exec"
	"github.com/ringcache/ringcache/placement"
)

// Limits that the root package exports.
const (
	MaxClusterName   = 128 // bytes
	MinClusterSecret = 16  // bytes
	MaxJoinSteps     = 64
	MaxReturnWithin  = time.Hour // so long are the changes of a slot kept at most
)

// Values is ringcache.Options for the packages below the root, and is documented there.
// One is converted to the other, so the compiler insists on the same fields in the same order.
type Values struct {
	Profile string

	Addr, Advertise, GossipAddr, SourceAddr string

	Seeds     []string
	Discovery interface {
		Seeds(context.Context) ([]string, error)
	}
	ExpectedMembers               string
	Scripts                       exec.Scripts
	JoinTimeout                   time.Duration
	KeepJoining, StartWhileDown   bool
	GossipTCP, Standalone, Single bool

	ClusterName, ClusterSecret string
	AcceptedSecrets            []string
	DataDir, WarmDir           string
	ServeUnverified            bool
	AwaitMembers               time.Duration
	ReturnWithin               time.Duration
	Weight                     float64
	JoinSteps                  int
	JoinTime, DrainTimeout     time.Duration
	Zone                       string
	Replicas                   int
	AfterCrash                 string
	ReplicaMemory              float64
	RefreshHints               string

	Placement  string
	Tokens     int
	Bound      float64
	PlaceSlots placement.Strategy

	MaxMemory     int64
	WholeProcess  bool
	MaxValue      int
	MaxCollection int

	SparedCollections float64

	Policy     string
	Eviction   eviction.Policy
	KeyClasses []string
	Compress   []string

	ProtectRules []string

	Password                         string
	Users                            []string
	ACLFile                          string
	ProtectedMode                    string
	IdleTimeout                      time.Duration
	MaxClients, MaxClientsPerAddress int
	OutputLimit                      int
	BufferLimit                      int64
	Databases                        int
	ScriptTime                       time.Duration
	LuaTimeLimit                     time.Duration
	ScriptMemory                     int64
	TrackingKeys                     int
	KeyspaceEvents                   string
	HotKeySample                     int
	HotKeyRules                      []string
	WarmRate, WarmBytes              int

	LinkSecret             string
	LinkBytes, LinkBacklog int64

	IO             string
	Loops          int
	HoldProcessors bool
	BatchDelay     time.Duration

	TLSCert, TLSKey, TLSCA, TLSClientCert, TLSClientKey, TLSAuthClients string

	ProbeInterval, ProbeTimeout time.Duration
	SuspicionMult               int
	HoldDown                    time.Duration
	TakeoverAfter, SteadyAfter  time.Duration

	Diagnostics diagnostics.Options
	Version     string
	NearBytes   int
	NearPlain   bool
	Logger      *slog.Logger
}

// Process holds the settings of the server that an embedded node does not have.
type Process struct {
	Discovery, DiscoveryToken, DiscoveryCA, DiscoveryCert, DiscoveryKey string

	Admin               string
	AdminHosts          []string
	AdminProxies        []netip.Prefix
	AdminTLS, Console   bool
	AdminPprof          bool
	LogLevel, LogFormat string
	LogFile, PIDFile    string

	RestartHandover bool

	UnixSocket     string
	UnixSocketPerm fs.FileMode

	AlertURL, AlertFormat, AlertSecret, AlertLanguage string

	Proxy Proxy

	Custom Custom // further choices of policy and placement

	Memory func() (Memory, error) // what a percentage in max-memory refers to
}

// Keys returns the table, bound to the fields of v and p. Keys are documented and
// must be set in this order: "weight: auto" reads max-memory.
func Keys(v *Values, p *Process) []Key {
	group := func(name string, keys []Key) []Key {
		for i := range keys {
			keys[i].Group = name
		}
		return keys
	}
	return slices.Concat(
		group("Addresses", addressKeys(v, p)),
		group("Cluster", clusterKeys(v, p)),
		group("Joining and leaving", joinKeys(v)),
		group("Memory", memoryKeys(v, p)),
		group("Placement", placementKeys(v)),
		group("Clients", clientKeys(v)),
		group("Hot keys", hotKeyKeys(v)),
		group("Stampedes", stampedeKeys(v)),
		group("Cluster links", linkKeys(v)),
		group("Diagnostics", diagnosticKeys(v)),
		group("TLS", tlsKeys(v)),
		group("Failure detection", detectionKeys(v)),
		group(proxyGroup, proxyKeys(&p.Proxy)),
		group("Operation", operationKeys(p)),
		group("Alerts", alertKeys(p)),
	)
}

// DebugCommands lists the values of enable-debug-command.
func DebugCommands() []string { return []string{"no", "local", "yes"} }

func addressKeys(v *Values, p *Process) []Key {
	return []Key{
		{Name: "addr", Default: "127.0.0.1:7001", Example: "10.0.0.1:7001", Kind: address(&v.Addr), serverDefault: true,
			Usage: "address to listen on for clients and other nodes; without a host, the node listens on all interfaces"},
		{Name: "advertise", Example: "cache-1.internal:7001", Kind: text(&v.Advertise, maxText),
			Usage: "address that clients and other nodes should use, if it differs from addr (NAT, containers)"},
		{Name: "gossip-addr", Example: "10.0.0.1:17001", Kind: address(&v.GossipAddr),
			Usage: "TCP and UDP address for failure detection; defaults to addr with 10000 added to the port"},
		{Name: "source-addr", Example: "10.0.0.1", Kind: ip(&v.SourceAddr),
			Usage: "local IP address for connections to other nodes, like Redis's bind-source-addr; UDP gossip uses gossip-addr instead"},
		{Name: "unixsocket", Example: "/run/ringcache/cache.sock", Kind: text(&p.UnixSocket, maxSocketPath),
			Usage: "path of a Unix socket on which clients are served too, always without TLS"},
		{Name: "unixsocketperm", Default: "0", Example: "770", Kind: permissions(&p.UnixSocketPerm),
			Usage: "permissions of unixsocket; 0 leaves them to the umask"},
	}
}

func clusterKeys(v *Values, p *Process) []Key {
	return []Key{
		{Name: "profile", Default: ProfileProduction, Example: ProfileProduction, Kind: oneOf(&v.Profile, ProfileProduction), strict: true,
			Usage: "changes nothing, since the defaults are the production setup"},
		{Name: "single", Default: "off", Example: "on", Kind: toggle(&v.Single),
			Usage: "stand in for a single Redis: no cluster, and commands, transactions and scripts may use any keys together; see docs/start/replace-redis.md"},
		// It stands before the keys whose defaults follow it.
		{Name: "placement", Default: "ring", Example: "ring", Kind: oneOf(&v.Placement, placementNames(p.Custom.PlacementNames())...), UnlessSame: cannotJoin,
			Usage: "how slots are assigned to nodes; with unsharded, one node has all keys and the others hold its replicas, so any keys may be used together"},
		{Name: "seeds", Example: "10.0.0.1:7001,10.0.0.2:7001", Kind: seeds(&v.Seeds),
			Usage: "addresses of nodes to join, ideally the same list everywhere; a node starts a new cluster only if the list is empty or includes the node itself"},
		{Name: "discovery", Default: "static", Example: "dns:ringcache.default.svc.cluster.local:7001", Kind: text(&p.Discovery, maxText),
			Usage: "where to find more seeds: static (nowhere), file:PATH, dns:NAME[:PORT], srv:_service._tcp.NAME, etcd:URL/PREFIX or consul:URL/SERVICE; the node registers itself in etcd and Consul; see docs/operate/discovery.md"},
		{Name: "discovery-token", Secret: true, Example: "user:password", Kind: text(&p.DiscoveryToken, maxText),
			Usage: "credentials for discovery: an ACL token for Consul, or user:password for etcd"},
		{Name: "discovery-ca", Example: "registry-ca.pem", Kind: text(&p.DiscoveryCA, maxText),
			Usage: "PEM file with the CA certificates that verify etcd or Consul; defaults to the system's"},
		{Name: "discovery-cert", Example: "node-etcd.pem", Kind: text(&p.DiscoveryCert, maxText),
			Usage: "PEM file with the client certificate for etcd or Consul"},
		{Name: "discovery-key", Example: "node-etcd-key.pem", Kind: text(&p.DiscoveryKey, maxText),
			Usage: "PEM file with the private key for discovery-cert"},
		{Name: "expected-members", Example: "3", Kind: expectedMembers(&v.ExpectedMembers), UnlessSame: "a node that expects fewer ends the warning about a stopped member for all",
			Usage: "how many nodes should run, or file:PATH of a file with that number, which may change at any time; fewer members for a minute raise a warning, even if discovery drops the missing one, as it does a pod that stays Pending"},
		{Name: "cluster-name", Default: "ringcache", Example: "sessions", Kind: clusterName(&v.ClusterName), UnlessSame: cannotJoin,
			Usage: "name of the cluster"},
		{Name: "cluster-secret", Secret: true, Example: "a long random string", Kind: secret(&v.ClusterSecret, MinClusterSecret), UnlessSame: cannotJoin,
			Usage: "shared secret that authenticates nodes and encrypts gossip; required unless addr is a loopback address, where the password stands in for it"},
		{Name: "accepted-secrets", Secret: true, Example: "the next or the previous secret", Kind: acceptedSecrets(&v.AcceptedSecrets),
			Usage: "further secrets that other nodes may prove, or passwords of nodes without a secret, so that either can be changed node by node; see docs/operate/security.md"},
		{Name: "data-dir", Example: "./ringcache-data", Kind: text(&v.DataDir, maxText),
			Usage: "directory for the node ID, pins, weight and saved entries (see warm-dir); defaults to ringcache-PORT in the working directory unless warm-dir is set; with off the node writes no such file, and its ID is derived from the cluster name and address"},
	}
}

func joinKeys(v *Values) []Key {
	keepJoining := func() { v.JoinTimeout, v.KeepJoining = DefaultJoinTimeout, true }
	return []Key{
		{Name: "join-timeout", Default: auto, Example: "30s", Kind: duration(&v.JoinTimeout, 100*time.Millisecond, 10*time.Minute).orAuto(keepJoining), serverDefault: true,
			Usage: "how long to look for a seed at startup; then a node that is one of its own seeds starts alone, and any other exits; auto means 10s, but keeps trying instead of exiting"},
		{Name: "join-steps", Default: "8", Example: "16", Kind: count(&v.JoinSteps, 1, MaxJoinSteps), strict: true,
			Usage: "number of steps in which slots move when a node joins or leaves a cluster that holds data; 1 moves them all at once"},
		{Name: "join-time", Default: "10m", Example: "2m", Kind: duration(&v.JoinTime, time.Second, 24*time.Hour),
			Usage: "time limit for all steps of a join, and for waiting on another node whose join has stalled"},
		{Name: "drain-timeout", Default: auto, Example: "5m", Kind: duration(&v.DrainTimeout, 100*time.Millisecond, 24*time.Hour).orAuto(nil),
			Usage: "time limit for handing over slots and entries on SIGTERM or SHUTDOWN; auto allows 1h, but gives up after 1m without progress; your supervisor should wait at least this long"},
		{Name: "warm-rate", Default: auto, Example: "20000", Kind: count(&v.WarmRate, 1, 10_000_000).orAuto(func() { v.WarmRate = 0 }),
			Usage: "maximum keys per second to import in the background from each previous owner, even if a drain then runs out of time; auto goes as fast as the latency of requests on both nodes allows; keys that requests need are fetched at once"},
		{Name: "warm-bytes", Default: auto, Example: "16mb", Kind: size(&v.WarmBytes, 64<<10, 1<<40).orAuto(func() { v.WarmBytes = 0 }),
			Usage: "maximum bytes per second to import in the background from each previous owner; auto sets no limit"},
	}
}

func memoryKeys(v *Values, p *Process) []Key {
	return []Key{
		{Name: "max-memory", Default: "60%", Example: "512mb", Kind: memory(&v.MaxMemory, p.Memory), serverDefault: true,
			Usage: "memory for entries, index and connection buffers, as a size or a percentage of the machine or cgroup; the process uses up to 48mb more"},
		{Name: "max-value", Default: "256kb", Example: "1mb", Kind: size(&v.MaxValue, LeastMaxValue, GreatestMaxValue), follows: func() string { return v.defaultMaxValue(p) }, UnlessSame: refusesLarger,
			Usage: "maximum size of a value; larger values are refused with an error; with single or placement unsharded the default is 16mb, or a quarter of max-memory if that is less; 'ringcache cluster max-value' overrides it until you change it here"},
		{Name: "max-collection", Default: "64mb", Example: "256mb", Kind: size(&v.MaxCollection, LeastMaxCollection, GreatestMaxCollection), follows: func() string { return v.defaultMaxCollection(p) }, UnlessSame: refusesLarger,
			Usage: "maximum size of a hash, set, sorted set, list or bitmap; a command that would exceed it, or half of max-memory, is refused with an error and changes nothing; with single or placement unsharded the default is half of max-memory, from 64mb to 1gb"},
		{Name: "spared-collections", Default: "75", Example: "10", Kind: sparedCollections(&v.SparedCollections), UnlessSame: "a tag index is safe on some nodes only",
			Usage: "per cent of max-memory up to which collections without a TTL are evicted last, since frameworks keep tag indexes in them; lower it if yours are cached values, or 0 to evict them like any key"},
		{Name: "warm-dir", Example: "/dev/shm", Kind: text(&v.WarmDir, maxText),
			Usage: "directory that keeps the entries across a clean restart, or off; defaults to data-dir and needs up to max-memory of space; shared memory is fastest, and is reserved at startup"},
		{Name: "restart-handover", Default: "on", Example: "off", Kind: toggle(&p.RestartHandover),
			Usage: "in a restart in place, hand the slots to the other members first, as on SIGTERM; requests then do not wait for the node, but the restart takes longer, and a full cluster can lose cold keys"},
		{Name: "serve-unverified", Default: "off", Example: "on", Kind: toggle(&v.ServeUnverified),
			Usage: "serve the entries of a warm file for five to ten minutes even if a missing node may have changed them; by default they are withheld until it is back"},
		{Name: "await-members", Default: "20s", Example: "1m", Kind: durationOrNone(&v.AwaitMembers, 10*time.Minute), UnlessSame: "after a stop of all, some nodes let sessions miss sooner than others",
			Usage: "after a stop of all nodes with data directories, commands that miss a session, a lock or a counter get RCSTARTING until every node is back, for at most this long after the first began to serve; with 0 they take the key for absent, and so does a minority"},
		{Name: "return-within", Default: "0", Example: "15m", Kind: duration(&v.ReturnWithin, 0, MaxReturnWithin), UnlessSame: "some nodes give up sooner than others on a node that saves, which costs keys",
			Usage: "how long a node may take to save and load its warm file; the others wait so long before they evict for replicas of its cold keys, by default two minutes, and its file stays usable, by default for ten; crashes keep those defaults"},
		{Name: "policy", Default: "s3fifo", Example: "lru", Kind: evictionPolicy(&v.Policy, p.Custom.PolicyNames()), serverDefault: true, UnlessSame: evictsByNode,
			Usage: "what to evict when memory is full: s3fifo starts with keys used only once, lru with the least recently used, lfu with the least often used, ttl with the next to expire; noeviction fails writes; Redis's volatile-ttl, volatile-lru, volatile-lfu and volatile-random fail writes rather than evict a key without a TTL, and its allkeys-lru and allkeys-lfu are other names of lru and lfu"},
		{Name: "key-classes", Example: "carts high cart:*;locks high lock:* quota=2%", Kind: keyClasses(&v.KeyClasses), UnlessSame: followsOwnRules,
			Usage: "keys that are not evicted under any policy, and keep their replicas, within a quota on each node; semicolons separate classes, which apply beside those of ringcache classes set and the stock class sessions; a class of that name replaces the stock one, and 'sessions off' removes it; see docs/reference/eviction.md"},
		{Name: "compress", Example: "product:*;page:*", Kind: compressRules(&v.Compress), UnlessSame: followsOwnRules,
			Usage: "keys whose values are compressed when memory is nearly full, separated by semicolons; they apply beside those of ringcache compress set; see docs/operate/compression.md"},
	}
}

func placementKeys(v *Values) []Key {
	byMemory := func() { v.Weight = min(float64(v.MaxMemory)/(1<<30), topology.MaxWeight) }
	return []Key{
		{Name: "tokens", Default: "160", Example: "160", Kind: count(&v.Tokens, 1, ring.MaxTokens), UnlessSame: cannotJoin,
			Usage: "virtual nodes per unit of weight"},
		{Name: "weight", Default: "1", Example: "2", Kind: weight(&v.Weight).orAuto(byMemory),
			Usage: "share of the slots relative to other nodes; 0 owns nothing; auto is max-memory in gb (use it on all nodes or none); 'ringcache cluster weight' overrides it, and with a data-dir does so until you change it here"},
		{Name: "zone", Example: "eu-1a", Kind: text(&v.Zone, topology.MaxZone), strict: true,
			Usage: "availability zone of the node, reported to clients; with 2 replicas, the second one goes to another zone if possible"},
		{Name: "replicas", Default: "1", Example: "2", Kind: replicas(&v.Replicas), follows: v.defaultReplicas, strict: true, UnlessSame: "a key has only as many as its owner asks for",
			Usage: "number of other nodes that keep replicas of this node's entries; replicas are asynchronous and count against max-memory, so with 0 a full cluster holds a third more keys, but a crash loses those of one node; a single node has none"},
		{Name: "after-crash", Default: AfterCrashKeep, Example: AfterCrashFade, Kind: oneOf(&v.AfterCrash, AfterCrashKeep, AfterCrashFade), strict: true, UnlessSame: "copies outlast a crash only where it is keep",
			Usage: "what becomes of replicas when their owner has crashed: with keep they stay, as in Redis, and changes that had not reached them are undone; with fade they are removed after five to ten minutes unless they are overwritten, sessions and locks too"},
		{Name: "replica-memory", Default: "25", Example: "50", Kind: replicaMemory(&v.ReplicaMemory), UnlessSame: "full nodes protect some keys less than others",
			Usage: "per cent of max-memory that a full node spends on replicas of the hottest keys; 50 holds one replica of nearly every key, except just after a change of members"},
		{Name: "refresh-hints", Default: HintsAuto, Example: HintsOff, Kind: oneOf(&v.RefreshHints, HintsAuto, HintsOff), strict: true,
			Usage: "with auto, clients that reload their slot table only when redirected get one MOVED to the same node after a crash, for a read that arrives alone"},
	}
}

func clientKeys(v *Values) []Key {
	return []Key{
		{Name: "password", Secret: true, Example: "another long random string", Kind: password(&v.Password), UnlessSame: refusesLogins,
			Usage: "password for AUTH and HELLO; without one, anybody whom protected-mode admits has full access"},
		{Name: "users", Secret: true, Example: "alice on >secret ~app:* +@read; bob on >other ~* &* +@all -@dangerous", Kind: users(&v.Users), UnlessSame: refusesLogins,
			Usage: "additional users in the syntax of Redis's ACL SETUSER, separated by semicolons"},
		{Name: "aclfile", Example: "users.acl", Kind: text(&v.ACLFile, maxText),
			Usage: "file with one ACL user per line, instead of users and compared like them; used by ACL LOAD and ACL SAVE; a user named default in it overrides password"},
		{Name: "protected-mode", Default: "yes", Example: "no", Kind: protectedMode(&v.ProtectedMode), strict: true,
			Usage: "refuse clients of other machines while the default user has no password; nodes, proxies and commands that prove cluster-secret are admitted"},
		{Name: "idle-timeout", Default: "0", Example: "5m", Kind: duration(&v.IdleTimeout, 0, maxIdleTimeout),
			Usage: "close a client of the node that has sent nothing for this long, unless it is subscribed, like Redis's timeout; 0 never does"},
		{Name: "max-clients", Default: "10000", Example: "2000", Kind: count(&v.MaxClients, 1, 1_000_000),
			Usage: "maximum number of client connections; reduced if the open file limit is too low"},
		{Name: "max-clients-per-address", Default: "0", Example: "100", Kind: count(&v.MaxClientsPerAddress, 0, 1_000_000),
			Usage: "maximum number of client connections from one IP address, except loopback; 0 means no limit"},
		{Name: "output-limit", Default: "64mb", Example: "16mb", Kind: size(&v.OutputLimit, 64<<10, 1<<40),
			Usage: "maximum size of the unsent replies to one client before it is disconnected"},
		{Name: "buffer-limit", Default: auto, Example: "128mb", Kind: size(&v.BufferLimit, 1<<20, 1<<40).orAuto(nil),
			Usage: "maximum memory for incomplete commands and unsent replies across all connections; auto is a quarter of max-memory, but at least 64mb and twice max-value"},
		{Name: "databases", Default: "16", Example: "64", Kind: count(&v.Databases, 1, dbkey.MaxDatabases), UnlessSame: "a node with fewer refuses SELECT for the others",
			Usage: "number of databases that SELECT accepts; see docs/develop/compatibility.md#numbered-databases"},
		{Name: "script-time", Default: auto, Example: "2s", Kind: duration(&v.ScriptTime, 10*time.Millisecond, time.Minute).orAuto(func() { v.ScriptTime = 0 }), UnlessSame: endsScripts,
			Usage: "processor time after which a script is ended and undone; auto is lua-time-limit, and more for a script that reads a large collection or goes through many keys"},
		{Name: "lua-time-limit", Default: "250", Example: "5000", Kind: luaTimeLimit(&v.LuaTimeLimit), UnlessSame: endsScripts,
			Usage: "milliseconds of processor time that every script gets while script-time is auto; less than 250 counts as 250, and 0 as the maximum"},
		{Name: "script-memory", Default: auto, Example: "256mb", Kind: size(&v.ScriptMemory, 1<<20, 16<<30).orAuto(func() { v.ScriptMemory = 0 }), UnlessSame: endsScripts,
			Usage: "memory that one script may allocate before it is ended and undone; auto is 16mb of strings and 48mb of tables, and more for a script that reads a large collection"},
		{Name: "tracking-table-max-keys", Default: "1000000", Example: "100000", Kind: count(&v.TrackingKeys, 1, 1<<30),
			Usage: "maximum number of keys remembered for CLIENT TRACKING; above this number, or an eighth of max-memory (8mb to 128mb), some keys are invalidated early"},
		{Name: "notify-keyspace-events", Example: "Ex", Kind: events(&v.KeyspaceEvents), UnlessSame: "subscribers hear of some keys only",
			Usage: "keyspace notifications for this node's subscribers, as in Redis: K or E selects the channels, and x (expired), e (evicted), g (generic), $ (strings) or A (all) the events"},
		{Name: "redis-version", Default: "7.4.0", Example: "8.0.0", Kind: text(&v.Version, maxText), UnlessSame: "clients choose their commands by the node that they happen to ask",
			Usage: "the Redis version reported by HELLO and INFO; clients use it to choose commands"},
		{Name: "io", Default: "auto", Example: "std", Kind: oneOf(&v.IO, auto, "uring", "epoll", "std"), strict: true,
			Usage: "how connections are served: uring (Linux 5.19 or later) and epoll (Linux) use event loops, std uses one goroutine per connection; auto picks the first that works"},
		{Name: "loops", Default: "0", Example: "2", Kind: count(&v.Loops, 0, 256), strict: true,
			Usage: "number of event loops for epoll and uring; 0 means one per available CPU"},
		{Name: "batch-delay", Default: "60us", Example: "200us", Kind: durationOrNone(&v.BatchDelay, 2*time.Millisecond),
			Usage: "longest time that a busy event loop waits to serve more requests at once; a longer one saves CPU and adds latency, 0 never waits"},
	}
}

func hotKeyKeys(v *Values) []Key {
	return []Key{
		{Name: "hotkey-sample", Default: "16", Example: "64", Kind: sampling(&v.HotKeySample),
			Usage: "count one access in this many to find hot keys, and fewer under heavy load; 1 counts all, 0 turns detection off"},
		{Name: "hotkey-rules", Example: "pay:* never;sku:* ask reads=1000", Kind: hotKeyRules(&v.HotKeyRules), UnlessSame: followsOwnRules,
			Usage: "rules for hot keys, separated by semicolons; they apply beside those set with ringcache hotkeys rule; see docs/develop/hot-keys.md"},
	}
}

func stampedeKeys(v *Values) []Key {
	return []Key{
		{Name: "protect-rules", Example: "page:* collapse=500ms early=on;row:* jitter=10%", Kind: protectRules(&v.ProtectRules), UnlessSame: followsOwnRules,
			Usage: "rules against stampedes, separated by semicolons; they apply beside those set with ringcache protect rule; see docs/develop/protect.md"},
	}
}

func linkKeys(v *Values) []Key {
	return []Key{
		{Name: "link-secret", Secret: true, Example: "another long random string", Kind: secret(&v.LinkSecret, MinClusterSecret), UnlessSame: "some nodes cannot reach the linked cluster",
			Usage: "secret shared by all nodes of linked clusters; it opens nothing but the link; see docs/operate/two-data-centres.md"},
		{Name: "link-bytes", Default: "8mb", Example: "1mb", Kind: sizeOrNone(&v.LinkBytes, 1<<40),
			Usage: "maximum bytes of values per second that this node takes from linked clusters; with 0 only deletes travel"},
		{Name: "link-backlog", Default: auto, Example: "64mb", Kind: size(&v.LinkBacklog, 1<<10, 1<<40).orAuto(nil),
			Usage: "bytes of changed keys to keep for each linked cluster that cannot be reached; auto is 1% of max-memory, at least 8mb"},
	}
}

func diagnosticKeys(v *Values) []Key {
	d := &v.Diagnostics
	return []Key{
		{Name: "slowlog-log-slower-than", Default: "10000", Example: "1000", Kind: threshold(&d.SlowerThan, time.Microsecond),
			Usage: "record commands that take at least this many microseconds in SLOWLOG; 0 records all, -1 none; below 1000 each command is timed separately, which slows pipelines"},
		{Name: "slowlog-max-len", Default: "128", Example: "1000", Kind: logLength(&d.SlowKept),
			Usage: "number of slow commands to keep"},
		{Name: "commandlog-request-larger-than", Default: "1048576", Example: "100000", Kind: threshold(&d.RequestLarger, 1),
			Usage: "record requests of at least this many bytes in COMMANDLOG; -1 records none"},
		{Name: "commandlog-large-request-max-len", Default: "128", Example: "1000", Kind: logLength(&d.RequestsKept),
			Usage: "number of large requests to keep"},
		{Name: "commandlog-reply-larger-than", Default: "1048576", Example: "100000", Kind: threshold(&d.ReplyLarger, 1),
			Usage: "record commands whose reply has at least this many bytes in COMMANDLOG; -1 records none"},
		{Name: "commandlog-large-reply-max-len", Default: "128", Example: "1000", Kind: logLength(&d.RepliesKept),
			Usage: "number of commands with large replies to keep"},
		{Name: "latency-monitor-threshold", Default: "0", Example: "100", Kind: millis(&d.LatencyThreshold),
			Usage: "record commands that take at least this many milliseconds in LATENCY; 0 records none"},
		{Name: "cluster-slot-stats-enabled", Default: "no", Example: "yes", Kind: yesNo(&d.SlotStats),
			Usage: "count time and bytes per slot for CLUSTER SLOT-STATS; each command is then timed separately, which slows pipelines"},
		{Name: "enable-debug-command", Default: "no", Example: "local", Kind: oneOf(&d.DebugCommand, DebugCommands()...), strict: true,
			Usage: "who may use DEBUG: nobody, local connections, or everybody"},
	}
}

func tlsKeys(v *Values) []Key {
	return []Key{
		{Name: "tls-cert", Example: "node.pem", Kind: text(&v.TLSCert, maxText),
			Usage: "PEM file with the node's certificate; turns on TLS for clients and nodes, so all nodes need one; reloaded when it changes or on SIGHUP"},
		{Name: "tls-key", Example: "node-key.pem", Kind: text(&v.TLSKey, maxText),
			Usage: "PEM file with the private key for tls-cert"},
		{Name: "tls-ca", Example: "ca.pem", Kind: text(&v.TLSCA, maxText),
			Usage: "PEM file with the CA certificates that verify clients and nodes; without it, clients need no certificate and nodes use the system's CAs"},
		{Name: "tls-auth-clients", Default: "yes", Example: "no", Kind: oneOf(&v.TLSAuthClients, "yes", "no", "optional"), strict: true, UnlessSame: refusesLogins,
			Usage: "whether clients need a certificate from tls-ca, as in Redis; optional verifies one if it is shown; nodes still verify the certificate of each node that they connect to"},
		{Name: "tls-client-cert", Example: "node-client.pem", Kind: text(&v.TLSClientCert, maxText),
			Usage: "PEM file with the certificate for connecting to other nodes, if tls-cert is valid for servers only; tls-ca must cover both"},
		{Name: "tls-client-key", Example: "node-client-key.pem", Kind: text(&v.TLSClientKey, maxText),
			Usage: "PEM file with the private key for tls-client-cert"},
	}
}

func detectionKeys(v *Values) []Key {
	return []Key{
		{Name: "gossip-tcp", Default: "off", Example: "on", Kind: toggle(&v.GossipTCP), UnlessSame: "nodes may take each other for dead",
			Usage: "gossip over TCP only, for networks without UDP"},
		{Name: "probe-interval", Default: "1s", Example: "500ms", Kind: duration(&v.ProbeInterval, 100*time.Millisecond, time.Minute),
			Usage: "time between probes of other nodes"},
		{Name: "probe-timeout", Default: "500ms", Example: "250ms", Kind: duration(&v.ProbeTimeout, 10*time.Millisecond, time.Minute), serverDefault: true,
			Usage: "how long to wait for the answer to a probe"},
		{Name: "suspicion-mult", Default: "4", Example: "4", Kind: count(&v.SuspicionMult, 1, 20),
			Usage: "a silent node stays suspect for this many probe intervals, times log10 of the cluster size"},
		{Name: "hold-down", Default: "3s", Example: "5s", Kind: duration(&v.HoldDown, 2*time.Second, time.Minute), UnlessSame: waitsDiffer,
			Usage: "how long a silent node keeps its slots, so that a short pause moves nothing; does not apply if its port refuses connections"},
		{Name: "takeover-after", Default: "5s", Example: "10s", Kind: durationOrNone(&v.TakeoverAfter, time.Minute), UnlessSame: waitsDiffer,
			Usage: "replace a node or a zone that has been silent this long, and at least 1.5s beyond hold-down, if most members agree; 0 waits about 10s for a node and 40s for a zone"},
		{Name: "steady-after", Default: "1m", Example: "5m", Kind: durationOrNone(&v.SteadyAfter, time.Hour),
			Usage: "a node that was replaced for silence twice within ten times this long takes weight 0 until it has run this long without a break; 0 takes the slots back at once"},
	}
}

func operationKeys(p *Process) []Key {
	return []Key{
		{Name: "admin", Example: "127.0.0.1:8500", Kind: address(&p.Admin),
			Usage: "address of the HTTP listener for the console, /metrics, /healthz, /readyz and /sd; only the console has a login, so without a host it listens on loopback only"},
		{Name: "console", Default: "on", Example: "off", Kind: toggle(&p.Console),
			Usage: "serve the web console on the admin listener"},
		{Name: "admin-tls", Default: "off", Example: "on", Kind: toggle(&p.AdminTLS),
			Usage: "also accept HTTPS on the admin listener, with tls-cert; other machines need this or admin-proxies for the console"},
		{Name: "admin-hosts", Example: "cache.example.com", Kind: hostNames(&p.AdminHosts),
			Usage: "names that the console answers to, beside localhost, IP addresses and the node's own name"},
		{Name: "admin-proxies", Example: "10.0.0.5,10.1.0.0/16", Kind: networks(&p.AdminProxies),
			Usage: "reverse proxies that may forward to the console over plain HTTP"},
		{Name: "admin-pprof", Default: "off", Example: "on", Kind: toggle(&p.AdminPprof),
			Usage: "serve Go profiles at /debug/pprof on the admin listener"},
		{Name: "log-level", Default: "info", Example: "debug", Kind: oneOf(&p.LogLevel, "debug", "info", "warn", "error"),
			Usage: "lowest level to log"},
		{Name: "log-format", Default: "text", Example: "json", Kind: oneOf(&p.LogFormat, "text", "json"),
			Usage: "format of the log"},
		{Name: "logfile", Example: "ringcache.log", Kind: text(&p.LogFile, maxText),
			Usage: "file that takes a node's log in place of stderr; it can be rotated without a signal"},
		{Name: "pidfile", Example: "ringcache.pid", Kind: text(&p.PIDFile, maxText),
			Usage: "file that holds the process ID while the node runs"},
	}
}
