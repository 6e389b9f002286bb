package lint

// Order lists the eleven folders of internal/, and the public packages between them. A package
// imports only from its own entry and earlier ones. Inside an entry, Go's rule against cycles and
// the Never of Limits are all there is. Paths are relative to the module; "" is the root package.
var Order = []string{
	"diagnostics", "eviction", "stats",
	"internal/lib",
	"internal/protocol", "placement",
	"internal/storage", "lua", "local",
	"internal/transport",
	"internal/cluster",
	"internal/sdk", "client",
	"internal/ops",
	"internal/node", "", "discovery",
	"internal/gateway",
	"internal/lab", "cmd",
	"internal/testkit", "client/clienttest",
	"examples",
}

// Limit is what holds for one package beyond Order.
type Limit struct {
	Path    string
	Modules []string // third-party modules (path prefixes) that it may import itself
	NoStd   []string // standard packages that it may not import itself
	NoGo    bool     // may not start goroutines
	Never   []string // packages that it may not reach, not even through others
	Why     string   // the reason, printed with a fault
}

const (
	xxh3       = "github.com/zeebo/xxh3"
	memberlist = "github.com/hashicorp/memberlist"
	goYAML     = "github.com/goccy/go-yaml"
	cobra      = "github.com/spf13/cobra"
	pflag      = "github.com/spf13/pflag"
	prometheus = "github.com/prometheus"
	xSync      = "golang.org/x/sync"
	xSys       = "golang.org/x/sys"
	xTime      = "golang.org/x/time"
	xz         = "github.com/ulikunitz/xz"
)

// Limits stand in the sequence of Order. A package without a row imports no third-party module.
var Limits = []Limit{
	{Path: "diagnostics", NoGo: true,
		Why: "public types that the packages use as they are"},
	{Path: "eviction", NoGo: true,
		Why: "users read and implement these types, so they may depend on nothing"},
	{Path: "stats", NoGo: true,
		Why: "public types that the packages fill in"},

	{Path: "internal/lib/await", NoGo: true,
		Why: "every package waits in the same few ways"},
	{Path: "internal/lib/bytesize", NoGo: true,
		Why: "sizes are written alike in the configuration and in rules"},
	{Path: "internal/lib/cputime", Modules: []string{xSys}, NoGo: true,
		Why: "scripts and transactions are bounded by their own work in one way"},
	{Path: "internal/lib/sleepclock", Modules: []string{xSys}, NoGo: true,
		Why: "the reading that needs it notices a suspend, so no timer has to be on time"},
	{Path: "internal/lib/retryset", NoStd: []string{"net", "time", "context"}, NoGo: true,
		Why: "failed deletes are kept in one way; when to repeat them is the caller's rule"},
	{Path: "internal/lib/twogen", NoStd: []string{"net", "time", "context", "sync"}, NoGo: true,
		Why: "bounded maps forget in one way, under the caller's lock"},
	{Path: "internal/lib/glob", NoStd: []string{"net", "time", "context"}, NoGo: true,
		Why: "patterns of clients are matched in many packages, and in each their time must be bounded alike"},
	{Path: "internal/lib/textfile", Modules: []string{"golang.org/x/text"}, NoStd: []string{"net", "time", "context"}, NoGo: true,
		Why: "files that people edit are read in several packages, and each must accept the same encodings"},

	{Path: "internal/protocol/absence", NoStd: []string{"net", "context"}, NoGo: true,
		Why: "who is absent follows from Views or events alone, so that nodes and findings agree"},
	{Path: "internal/protocol/changes", NoStd: []string{"net", "time", "context", "sync"}, NoGo: true,
		Why: "the rule is a pure function of two histories, so that a model can try every order of events"},
	{Path: "internal/protocol/command", NoStd: []string{"net", "context"}, NoGo: true,
		Why: "the command table is data; server, client and node all read it"},
	{Path: "internal/protocol/controlapi", NoStd: []string{"context"}, NoGo: true,
		Why: "what an operator is told has one form for the node that writes it and the tool that reads it"},
	{Path: "internal/protocol/dbkey", NoStd: []string{"net", "time", "context"}, NoGo: true,
		Why: "engine, peers and tools must agree on the name of a key in a database"},
	{Path: "internal/protocol/keypattern", NoStd: []string{"net", "time", "context"}, NoGo: true,
		Why: "nodes, the SDK and tools must read a pattern alike"},
	{Path: "internal/protocol/rdb", Modules: []string{xSys}, NoStd: []string{"net", "time", "context"}, NoGo: true,
		Why: "nodes, the proxy and the importer must read a payload alike"},
	{Path: "internal/protocol/event", NoStd: []string{"net", "time", "context"}, NoGo: true,
		Why: "any package may report an event, and tools translate it without a node"},
	{Path: "internal/protocol/hotkey", Modules: []string{xxh3}, NoStd: []string{"net"}, NoGo: true,
		Why: "detection runs inside the request path and is measured by itself"},
	{Path: "internal/protocol/memcache", Modules: []string{xxh3}, NoStd: []string{"net", "context", "time"}, NoGo: true,
		Why: "proxy, owner and importer must agree on memcached's items, and share nothing else"},
	{Path: "internal/protocol/protection", NoStd: []string{"net", "context"}, NoGo: true,
		Why: "nodes, proxies and tools must read a rule and a wait alike"},
	{Path: "internal/protocol/resp", NoStd: []string{"net", "context"}, NoGo: true,
		Why: "the parser works on bytes, so that every transport, test and fuzz target can drive it"},
	{Path: "internal/protocol/ring", Modules: []string{xxh3}, NoStd: []string{"time", "net", "context"}, NoGo: true,
		Why: "placement is a pure function: two nodes that know the same members must compute the same owners"},
	{Path: "internal/protocol/topology", Modules: []string{xxh3}, NoStd: []string{"net"}, NoGo: true,
		Why: "a View is a value: everything that reads it must be free to keep it"},

	{Path: "placement", NoGo: true,
		Why: "a program's own rule needs plain values and pure functions, and nothing of a node"},

	{Path: "internal/storage/collection", Modules: []string{xxh3}, NoStd: []string{"net", "context", "time"}, NoGo: true,
		Never: []string{"internal/storage/engine"},
		Why:   "the forms of collections are tested on pages in a map"},
	{Path: "internal/storage/dictcodec", Modules: []string{"github.com/klauspost/compress"}, NoStd: []string{"net", "context", "time"}, NoGo: true,
		Never: []string{"internal/storage/engine"},
		Why:   "the codec and its trainer are measured on bytes alone"},
	{Path: "internal/storage/engine", Modules: []string{xSys, xxh3}, NoStd: []string{"net", "context"},
		Never: []string{"internal/protocol/resp", "internal/protocol/topology"},
		Why:   "memory and eviction are tested without a cluster or a socket"},
	{Path: "internal/storage/engine/internal/arena", Modules: []string{xSys}, NoStd: []string{"net", "context", "time"},
		Why: "the allocator hands out blocks, and knows nothing of entries or their time"},
	{Path: "internal/storage/engine/internal/training", NoStd: []string{"net", "context", "time"}, NoGo: true,
		Why: "the decisions on dictionaries are tested without a shard, a codec or a clock"},
	{Path: "internal/storage/exec", Modules: []string{xxh3, xSys}, NoStd: []string{"net", "context"}, NoGo: true,
		Why: "commands over one held slot run without a cluster, a session or a clock of their own"},
	{Path: "internal/storage/lualib", NoStd: []string{"net", "os", "context", "time", "unsafe"}, NoGo: true,
		Why: "the libraries of scripts compute within the interpreter's budget and do nothing else"},
	{Path: "internal/storage/luavm", NoStd: []string{"net", "os", "context"}, NoGo: true,
		Why: "a script reaches nothing but what its host hands to it"},
	{Path: "internal/storage/notify", NoStd: []string{"net", "context"}, NoGo: true,
		Why: "what clients are told about keys follows from the engine alone, without a cluster or a socket"},

	{Path: "lua", NoStd: []string{"net"}, NoGo: true,
		Never: []string{"internal/protocol/topology", "internal/cluster/membership", "internal/transport/respclient", "internal/cluster/handoff", "internal/node", "internal/transport/server"},
		Why:   "scripts are a choice: whoever does not import this package links no interpreter"},

	{Path: "local", NoStd: []string{"net"}, NoGo: true,
		Never: []string{"internal/protocol/topology", "internal/cluster/membership", "internal/transport/respclient", "internal/node", "internal/transport/server", "client"},
		Why:   "whoever wants the engine alone compiles nothing of the cluster"},

	{Path: "internal/transport/acl", NoStd: []string{"net", "context"}, NoGo: true,
		Why: "who may do what is decided from rules and a command alone, without a session or a store"},
	{Path: "internal/transport/certs", NoGo: true, Why: "certificates are read by the handshakes that need them"},
	{Path: "internal/transport/poller", Modules: []string{xSys}, NoStd: []string{"net", "context"}, NoGo: true,
		Why: "system calls on descriptors are tested without a session or a listener"},
	{Path: "internal/transport/respclient",
		Never: []string{"internal/storage/engine"},
		Why:   "reaching a node is the same for a client, a proxy and a peer; a client stores nothing"},
	{Path: "internal/transport/server", Modules: []string{xSys},
		Never: []string{"internal/node", "internal/storage/engine"},
		Why:   "listeners and sessions hand commands to a Handler; the data model stays replaceable behind it"},

	{Path: "internal/cluster/handoff",
		Never: []string{"internal/cluster/membership", "internal/transport/server"},
		Why:   "moving slots follows Views, not rumours"},
	{Path: "internal/cluster/membership", Modules: []string{memberlist},
		Never: []string{"internal/storage/engine", "internal/storage/exec"},
		Why:   "who is alive is decided without knowing what anybody stores"},
	{Path: "internal/cluster/peer",
		Never: []string{"internal/storage/engine"},
		Why:   "every call to another member reports its result to membership in the same way"},
	{Path: "internal/cluster/rebalance",
		Never: []string{"internal/cluster/membership", "internal/storage/engine"},
		Why:   "a gradual change only announces progress; slots and entries follow from the View"},
	{Path: "internal/cluster/reconcile", NoStd: []string{"net", "context", "sync"}, NoGo: true,
		Why: "what survives a split is decided from values alone, so that every case can be tested as a table"},
	{Path: "internal/cluster/replica",
		Never: []string{"internal/cluster/membership"},
		Why:   "copies are sent and stored here; the barrier, which decides what becomes of them, knows nothing of streams"},
	{Path: "internal/cluster/transfer", Modules: []string{xxh3},
		Never: []string{"internal/cluster/membership"},
		Why:   "entries move here; the barrier, which decides whose are valid, knows nothing of how"},

	{Path: "internal/sdk/failover",
		Never: []string{"internal/storage/engine"},
		Why:   "every kind of call chooses between two clusters in one way"},
	{Path: "internal/sdk/embedded", NoGo: true,
		Why: "a client runs on a node without importing one"},
	{Path: "internal/sdk/group", NoStd: []string{"net"},
		Why: "a group reaches the cluster through its node alone"},
	{Path: "internal/sdk/loader", Modules: []string{xxh3, "github.com/klauspost/compress"}, NoStd: []string{"net"},
		Why: "loading from an origin serves the client and the embedded node alike"},
	{Path: "internal/sdk/nearcache", Modules: []string{xxh3},
		Never: []string{"internal/storage/engine"},
		Why:   "the SDK and embedded nodes keep one bound on staleness in one way"},

	{Path: "client", Modules: []string{xSync, xTime},
		Never: []string{"internal/node", "internal/cluster/membership", "internal/transport/server"},
		Why:   "an application that only reads a cache must not compile a node"},

	{Path: "internal/ops/adminhttp", Modules: []string{prometheus},
		Never: []string{"internal/node", "internal/transport/server", "internal/storage/engine"},
		Why:   "the admin listener reads a node through its own Source interface; whoever does not import it compiles no HTTP server and no metrics library"},
	{Path: "internal/ops/alert", NoGo: true,
		Never: []string{"internal/node"},
		Why:   "only the server posts to webhooks; an embedder does not link that"},
	{Path: "internal/ops/collector", NoStd: []string{"net/http"},
		Never: []string{"internal/storage/engine", "internal/cluster/membership"},
		Why:   "history is exchanged and gathered through a few functions of the node, so that members can be simulated"},
	{Path: "internal/ops/console",
		Never: []string{"internal/node", "internal/storage/engine"},
		Why:   "the console reads through its own Source interface"},
	{Path: "internal/ops/controlclient",
		Never: []string{"internal/storage/engine", "internal/cluster/membership"},
		Why:   "every operator's tool asks a cluster in one way, over its data port"},
	{Path: "internal/ops/diagnose", NoStd: []string{"net", "context"}, NoGo: true,
		Never: []string{"internal/storage/engine", "internal/cluster/membership"},
		Why:   "a diagnosis follows from rows and events alone, so that the past and a simulated day get the same one"},
	{Path: "internal/ops/history", NoStd: []string{"net", "time", "context"}, NoGo: true,
		Why: "a day of history is tested in a second, without a clock"},
	{Path: "internal/ops/info", NoStd: []string{"net", "context"}, NoGo: true,
		Never: []string{"internal/storage/engine"},
		Why:   "INFO and /metrics read one table, so that they cannot disagree"},
	{Path: "internal/ops/latency", NoStd: []string{"net", "context"}, NoGo: true,
		Why: "what is kept of durations stands in the hot path, and is tested without a clock"},
	{Path: "internal/ops/top", Modules: []string{"golang.org/x/term", "golang.org/x/text"},
		Never: []string{"internal/node", "internal/transport/server"},
		Why:   "top reads a cluster over the data port, as any operator's tool does"},

	{Path: "internal/node", Modules: []string{xSys}, NoStd: []string{"net/http"},
		Why: "a node is the Handler of a server, and works without one for an embedder"},
	{Path: "internal/node/dispatch",
		Never: []string{"internal/node/control", "internal/cluster/rebalance"},
		Why:   "a request can neither change a View nor stop the node"},
	{Path: "internal/node/footprint", NoStd: []string{"net", "context"}, NoGo: true,
		Why: "it only measures the runtime, and sets its limit"},
	{Path: "internal/node/ledger", NoStd: []string{"net", "context"}, NoGo: true,
		Why: "when garbage is collected and when it counts is tested without a node or a real heap"},
	{Path: "internal/node/hotspot", NoStd: []string{"net"},
		Why: "what is done about hot keys reaches clients and peers through the node alone"},
	{Path: "internal/node/introspect", NoGo: true,
		Why: "what Redis's tools ask for is no concern of views and requests"},
	{Path: "internal/node/missreason", NoGo: true,
		Why: "the verdict on a key is a function of what the members say"},
	{Path: "internal/node/replacement",
		Never: []string{"internal/node/control", "internal/cluster/rebalance", "internal/transport/server"},
		Why:   "it reports an absence; what follows for sessions and weights is for its readers to decide"},
	{Path: "internal/node/selfcheck", Modules: []string{xSys}, NoStd: []string{"net"}, NoGo: true,
		Why: "a process watches itself here; others are judged by membership"},
	{Path: "internal/node/setting", NoStd: []string{"os", "flag"}, NoGo: true,
		Why: "the server and embedded nodes share one table of keys, and embedders link neither YAML nor flags"},

	{Path: "",
		Never: []string{"internal/ops/console"},
		Why:   "embedding one node must not bring the console along"},

	{Path: "discovery",
		Never: []string{"internal/protocol/topology", "internal/cluster/membership", "internal/node", "internal/transport/server"},
		Why:   "finding seeds is a user's plug-in like any other, and reaches HTTP only where it is imported"},

	{Path: "internal/gateway/cutover", NoGo: true,
		Never: []string{"internal/node", "internal/storage/engine"},
		Why:   "the steps of a move only decide the order of calls, so that a model can try every interleaving"},
	{Path: "internal/gateway/dumpfile", Modules: []string{xxh3}, NoStd: []string{"net"}, NoGo: true,
		Why: "replaying an AOF needs the engine, which a proxy must not reach through the importer"},
	{Path: "internal/gateway/importer", NoGo: true,
		Never: []string{"internal/storage/engine"},
		Why:   "an old cache is read from outside the cluster: nodes never connect to it"},
	{Path: "internal/gateway/proxy",
		Never: []string{"internal/node", "internal/storage/engine"},
		Why:   "a proxy keeps no data"},

	{Path: "internal/lab/checker", NoStd: []string{"net", "context"}, NoGo: true,
		Why: "whether an answer was legal is decided from what is handed in, so that a test can feed it every violation"},
	{Path: "internal/lab/drill",
		Never: []string{"internal/node", "internal/transport/server", "internal/cluster/membership", "internal/storage/engine"},
		Why:   "a drill sees a cluster as its users do: by sockets and signals"},
	{Path: "internal/lab/fleet", NoGo: true,
		Never: []string{"internal/node", "internal/transport/server"},
		Why:   "whatever starts real nodes means the same by a settled cluster"},
	{Path: "internal/lab/workload", Modules: []string{xz, xTime, xSync, "github.com/klauspost/compress"},
		Never: []string{"internal/node", "internal/transport/server"},
		Why:   "load comes from outside, over the wire, as a user's does"},

	{Path: "cmd/cli", Modules: []string{cobra, pflag, "golang.org/x/term"},
		Why: "the command line is thin: logic lives in packages"},
	{Path: "cmd/cli/internal/entrypoint", Modules: []string{xSys},
		Why: "only the start of a container changes its user, and passes root's secrets on"},
	{Path: "cmd/cli/internal/inplace", Modules: []string{xSys},
		Why: "only the binary replaces itself; an embedder links nothing that executes a program"},
	{Path: "cmd/cli/internal/config", Modules: []string{goYAML},
		Why: "configuration turns text into Options and decides nothing else"},

	{Path: "internal/testkit/machines", Modules: []string{xSys},
		Why: "network namespaces and their devices need system calls"},
	{Path: "internal/testkit/memnet", Modules: []string{memberlist},
		Never: []string{"internal/cluster/membership", "internal/transport/respclient"},
		Why:   "the tests of those packages run on it, gossip included"},
	{Path: "internal/testkit/staleness",
		Never: []string{"internal/node"},
		Why:   "the same check runs in virtual time and on real processes"},
	{Path: "internal/testkit/testreport", NoGo: true,
		Why: "the output of go test is read from outside"},
	{Path: "internal/testkit/slowtests", NoGo: true,
		Why: "it only reads and writes files"},
}

// BadNames are package names that say nothing about what a package owns.
var BadNames = []string{"common", "util", "utils", "pkg", "types", "models", "helpers", "misc", "base", "shared"}

// interpreter is the package that only the package lua may bring in.
const interpreter = "github.com/ringcache/ringcache/internal/storage/luavm"

// Embedders are the public packages and the module prefixes that a program
// importing them must never compile.
var Embedders = map[string][]string{
	"":       {"github.com/spf13/", goYAML, interpreter, "github.com/prometheus/", "go.opentelemetry.io/", "github.com/charmbracelet/"},
	"client": {"github.com/spf13/", goYAML, interpreter, "github.com/prometheus/", "go.opentelemetry.io/", "github.com/charmbracelet/", memberlist},
	"local":  {"github.com/spf13/", goYAML, interpreter, "github.com/prometheus/", "go.opentelemetry.io/", "github.com/charmbracelet/", memberlist},
}

// Foreign are modules that belong to interop/ and bench/ only: other clients
// and other caches that the project is compared with.
var Foreign = []string{
	"github.com/redis/", "github.com/go-redis/", "github.com/gomodule/redigo", "github.com/valkey-io/", "github.com/mediocregopher/radix",
	"github.com/golang/groupcache", "github.com/mailgun/groupcache", "github.com/groupcache/", "github.com/olric-data/", "github.com/buraksezer/",
	"github.com/dgraph-io/", "github.com/allegro/bigcache", "github.com/coocood/freecache", "github.com/maypok86/otter", "github.com/tidwall/",
	"github.com/Yiling-J/theine", "github.com/VictoriaMetrics/fastcache", "github.com/hashicorp/golang-lru/v2",
}
