package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/cmd/cli/internal/inplace"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/logqueue"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/footprint"
	"github.com/ringcache/ringcache/internal/node/introspect"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/ops/adminhttp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/lua"
)

func newServe(custom setting.Custom) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "serve [FILE]",
		Short: "Run a node",
		Long: fmt.Sprintf(`Run one node until SIGINT or SIGTERM. Every flag is also a key of the YAML file
and a RINGCACHE_ variable. A flag overrides the variable, which overrides the file;
the log says when a variable does. The RINGCLI_ variables of other commands are ignored.

On the first signal the node hands its slots and entries to the other nodes (see
--drain-timeout), then gives running requests up to %s to finish. A second signal
stops it at once; with Redis's defaults, only SIGINT does.

A node is a cluster even while it is alone, and answers CROSSSLOT to a command with
keys of several slots. With --single it stands in for one Redis instead.

FILE is YAML or a redis.conf. With a redis.conf, or under the name redis-server, the node
has Redis's defaults: it is single, on port 6379. Redis's flags work too, such as --port,
--bind, --maxmemory, --maxmemory-policy, --requirepass, --dir, --save and --appendonly no.
At its first start, such a node loads the dump.rdb that Redis has left.

At a stop, a node saves for its next start the entries that no other node takes or has
room for. They go to the folder ringcache-PORT in the working directory, unless --data-dir
or --warm-dir names another. With --data-dir off, it writes no file.

%s`, ringcache.SessionTimeout, exitCodes),
		Example: `  ringcache serve
  ringcache serve --single --addr 127.0.0.1:6379
  ringcache serve /etc/redis/redis.conf --maxmemory 1gb
  ringcache serve --addr 127.0.0.1:7002 --seeds 127.0.0.1:7001
  RINGCACHE_CLUSTER_SECRET=... ringcache serve --config ring.yaml --addr 10.0.0.1:7001`,
	}
	load := addConfigFlags(cmd, custom)
	checkRestart := cmd.Flags().Bool(inplace.CheckFlag, false, "answer the node that is about to execute this binary")
	cmd.Flags().Lookup(inplace.CheckFlag).Hidden = true
	cmd.PreRun = queueOutput
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		self, err := inplace.Open(buildVersion().Version)
		if err != nil {
			return startError(err)
		}
		c, err := load()
		if err != nil {
			return err
		}
		if c.Proxy.Alone {
			return usage(errors.New("upstream is a key of the proxy; add proxy-addr, or run `ringcache proxy`"))
		}
		log, err := openLog(c, cmd.ErrOrStderr())
		if err != nil {
			return startError(err)
		}
		if *checkRestart {
			return answerRestartCheck(cmd, c)
		}
		if c.Detaches() && !supervised() && self.Inherited() == nil {
			return detach(cmd.Context(), cmd.OutOrStdout(), c, self)
		}
		c.Options.Logger = newLogger(log, c)
		if c.LogFile != "" {
			defer flushOutput(logqueue.Of(c.Options.Logger))
		}
		forgetOtherCommands(cmd)
		return blameOverrides(serve(cmd.Context(), startLines(cmd, c), c, self), c)
	}
	return cmd
}

// forgetOtherCommands frees their flags and texts: a megabyte of pointers, which every collection would follow.
func forgetOtherCommands(cmd *cobra.Command) {
	others := slices.DeleteFunc(slices.Clone(cmd.Root().Commands()), func(other *cobra.Command) bool { return other == cmd })
	cmd.Root().RemoveCommand(others...)
}

// blameOverrides adds to a failure to start which values of the file did not apply.
func blameOverrides(err error, c *config.Config) error {
	var coded *codedError
	if len(c.Overrides) == 0 || !errors.As(err, &coded) {
		return err
	}
	return fmt.Errorf("%w\n  %s", err, strings.Join(c.Overrides, "\n  "))
}

// serve runs one node until ctx ends or the node stops by itself.
func serve(ctx context.Context, out io.Writer, c *config.Config, self *inplace.Process) error {
	// Neither a closed terminal nor a log reader that has gone may end a node.
	reload := make(chan os.Signal, 1)
	signal.Notify(reload, syscall.SIGHUP)
	signal.Ignore(syscall.SIGPIPE)
	if c.HasRedisDefaults() {
		ignoreRepeatedTerm(ctx)
	}
	o := c.Options
	o.WholeProcess = true
	limitRuntime(o, os.Getenv("GOMEMLIMIT"), debug.SetMemoryLimit)
	if !c.AdminPprof {
		footprint.StopProfile()
	}
	footprint.ShedProgram()
	confinement := confineGarbage()
	defer confinement.End()
	var recheck <-chan time.Time
	addProcessor(&o)
	if holdProcessors(&o) {
		recheck = time.After(await.ToAlignedTick(cpuRecheck))
	}
	var limit cpuLimit
	cpus := limit.read()
	for _, text := range slices.Concat(c.Warnings(), c.DiscoveryWarnings(ctx), c.Overrides) {
		o.Logger.Warn(text)
	}
	var ops *adminhttp.Server
	if c.Admin != "" {
		var err error
		if ops, err = startAdmin(c, self); err != nil {
			return startError(err)
		}
		defer ops.Close()
	}
	listeners, err := listenForClients(c, self)
	if err != nil {
		return startError(err)
	}
	defer removerOf(c.UnixSocket)()
	load, err := findFirstLoad(c)
	if err != nil {
		return startError(err)
	}
	standIn, releaseDir := claimSnapshotDir(ctx, c, &o)
	defer releaseDir()
	if load, err = load.begin(&standIn, &o); err != nil {
		return startError(err)
	}
	defer writePID(c)()
	report := reportStart(o.Logger)
	node, err := open(ctx, o, node.InstanceOptions{Listeners: listeners, Program: self, StandIn: standIn, SeedWatch: report.noteSeeds})
	report.end()
	if err != nil || node == nil {
		load.undo()
		return err
	}
	parts := node.Parts()
	confinement.Beside(parts.Node.GarbageRoom)
	defer sendAlerts(parts.Node.Collector(), parts.Node, c)()
	beside, stopProxy, err := proxyBeside(ctx, out, holdBeside(c, &o), node, parts.Node, parts.Node.Ledger(), parts.Node.BuiltInProxy(), ops, self)
	if err != nil {
		return err
	}
	defer stopProxy()
	serving := inplace.Serving{Config: c, Parts: &parts, Proxy: beside, Clients: listeners}
	if ops != nil {
		serving.Admin = ops.Addr()
		defer attachConsole(ops, &parts, c, "")()
		ops.Attach(probed{node})
		fmt.Fprintf(out, "ringcache: admin http://%s/ (metrics, healthz, readyz)%s\n", ops.Addr(),
			yes(c.Console, "; the console is there too, and `ringcache console` prints a link that logs you in"))
	}
	for _, ln := range listeners[1:] {
		o.Logger.Info("also listening", "addr", ln.Addr().String())
	}
	self.Started(serving)
	notifyReady(o.Logger)
	fmt.Fprintf(out, servingLine+"%s, node %s, cluster %q (%s), max-memory %s, policy %s\n",
		node.Addr(), parts.Node.ID(), o.ClusterName, joinedBy(o), setting.FormatSize(o.MaxMemory), o.Policy)
	if c.HasRedisName() {
		sayReadyAsRedis(out, c)
	}
	defer warnOfOvercommit(&parts, o.Logger)()
	for {
		select {
		case <-recheck:
			recheck = time.After(await.ToAlignedTick(cpuRecheck))
			if now := limit.read(); now != cpus {
				cpus = now
				followCPULimit(min(now, runtime.NumCPU()), o, beside != nil)
			}
		case <-reload:
			hangUp(node, o)
		case <-self.Ordered():
			return cmp.Or(self.Replace(ctx), node.Close())
		case <-ctx.Done():
			stopProxy()
			return shutdown(node, cmp.Or(o.DrainTimeout, ringcache.DefaultDrainLimit))
		case <-node.Done():
			fmt.Fprintln(out, "ringcache:", whyStopped(parts.Node))
			return node.Close()
		}
	}
}

// whyStopped explains a stop that no signal has caused.
func whyStopped(n *node.Node) string {
	if n.Superseded() {
		return "stopped because a later node took over its ID; if you copied a data directory, remove node.id from the copy"
	}
	return "stopped by SHUTDOWN or `ringcache cluster`"
}

// joinedBy says how a node finds its cluster.
func joinedBy(o ringcache.Options) string {
	switch {
	case len(o.Seeds) > 0:
		return "seeds " + strings.Join(o.Seeds, ",")
	case o.Discovery != nil:
		return "seeds by discovery"
	case o.Single:
		return "single: stands in for one Redis, takes no members"
	}
	return "a cluster of its own until others join"
}

// confineGarbage keeps garbage from taking the place of entries. A limit in the environment is the
// user's choice and stays.
func confineGarbage() *footprint.Confinement {
	c := footprint.Confine(node.RuntimeGrant)
	if os.Getenv("GOMEMLIMIT") != "" {
		c.End()
	}
	return c
}

// probed is a node as /readyz sees it: rolling restarts go by that, so it waits for
// the copies too.
type probed struct{ *node.Instance }

func (p probed) Ready() error {
	if err := p.Instance.Ready(); err != nil {
		return err
	}
	return p.Node().Replicated()
}

var _ adminhttp.Member = probed{}

// HasRunLongest implements adminhttp.Member.
func (p probed) HasRunLongest() bool {
	oldest := slices.MinFunc(p.Node().View().Members(), func(a, b topology.Member) int { return cmp.Compare(a.Boot, b.Boot) })

	return oldest.ID == p.Node().ID()
}

// hangUp answers SIGHUP.
func hangUp(node *node.Instance, o ringcache.Options) {
	switch err := node.ReloadTLS(); {
	case o.TLSCert == "":
		o.Logger.Info("SIGHUP is ignored: there are no TLS files to read again")
	case err != nil:
		o.Logger.Error("TLS files are not used", "err", err)
	default:
		o.Logger.Info("TLS files were read again")
	}
}

// addProcessor takes GOMAXPROCS in the environment as a CPU limit, which containers copy there: the
// node gets that many loops, and one more processor so that they can hold theirs. Loops that cannot
// need about 15 % more CPU for requests without pipelines. Whoever sets loops too gets both as given.
func addProcessor(o *ringcache.Options) {
	canHold := runtime.GOOS == "linux" && o.IO != "std" && !strings.Contains(os.Getenv("GODEBUG"), "asyncpreemptoff=1")
	if !canHold || os.Getenv("GOMAXPROCS") == "" || o.Loops != 0 {
		return
	}

	procs := runtime.GOMAXPROCS(0)
	o.Loops = min(procs, runtime.NumCPU(), ringcache.MaxLoops)
	runtime.GOMAXPROCS(max(procs, o.Loops+1))
}

// holdProcessors lets the loops keep their processors while they wait, and gives
// all other goroutines one more: this process is a node and nothing else. Where
// GOMAXPROCS is set by the environment, it stays; otherwise set tells whether it
// was changed.
func holdProcessors(o *ringcache.Options) (set bool) {
	if runtime.GOOS != "linux" || o.IO == "std" {
		return false
	}
	procs := runtime.GOMAXPROCS(0)
	if o.Loops == 0 {
		o.Loops = min(procs, runtime.NumCPU(), ringcache.MaxLoops)
	}
	if os.Getenv("GOMAXPROCS") == "" && procs <= o.Loops {
		procs, set = o.Loops+1, true
		runtime.GOMAXPROCS(procs)
	}
	o.HoldProcessors = procs > o.Loops
	return set
}

// cpuRecheck is how often a node looks at its CPU limit. The runtime stops doing so
// once GOMAXPROCS has been set.
const cpuRecheck = 5 * time.Second

// cpuLimit spares an idle process, to which the limit means nothing, the reading of a dozen files.
type cpuLimit struct {
	cpus int
	used time.Duration // by the process, when cpus was read
}

func (l *cpuLimit) read() int {
	if user, system := introspect.CPUTime(); l.used == 0 || user+system-l.used > cpuRecheck/100 {
		l.cpus, l.used = config.CPULimit(), user+system
	}
	return l.cpus
}

// followCPULimit adapts GOMAXPROCS to a new limit. It stays above the loops, which
// hold their processors.
func followCPULimit(cpus int, o ringcache.Options, withProxy bool) {
	procs := max(cpus, o.Loops+1)
	if withProxy {
		procs = max(cpus, 2*o.Loops+1)
	}
	runtime.GOMAXPROCS(procs)
	o.Logger.Info("the CPU limit has changed; the number of loops follows at the next start", "cpus", cpus, "gomaxprocs", procs, "loops", o.Loops)
}

// runtimeBase is what the collector may let the Go runtime hold beside session
// buffers: more than a node needs, less than what is granted beside max-memory.
const runtimeBase = 28 << 20

// limitRuntime sets the limit of the Go runtime to what it may hold: the arena
// of the entries is not part of it, and has the rest. A limit in the environment
// is the user's choice and stays.
func limitRuntime(o ringcache.Options, environ string, set func(int64) int64) {
	if environ == "" {
		set(runtimeBase + o.Buffers())
	}
}

// open starts a node with scripts, in the surroundings that the server gives it. A signal can end that: nil, nil then.
func open(ctx context.Context, o ringcache.Options, around node.InstanceOptions) (*node.Instance, error) {
	if o.Scripts == nil {
		o.Scripts = lua.New(o.Logger)
	}
	if o.Eviction != nil {
		around.PolicyName = o.Policy
		o.Policy = engine.PolicyCustom
	}
	around.Values = setting.Values(o)
	around.Release = buildVersion().Version

	node, err := node.OpenInstance(ctx, around)
	if errors.Is(err, context.Canceled) {
		return nil, nil
	}
	return node, startError(adviseOwner(err, &o))
}

// shutdown drains a node, which also closes it.
func shutdown(node *node.Instance, drain time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), drain+ringcache.SessionTimeout)
	defer cancel()
	err := node.Drain(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("not everything ended in time (slots within %s, sessions within %s): %w", drain, ringcache.SessionTimeout, err)
	}
	return err
}

// startError gives an error of Open its exit code.
func startError(err error) error {
	switch {
	case err == nil || errors.Is(err, ringcache.ErrConfig):
		return err
	case errors.Is(err, syscall.EADDRINUSE), errors.Is(err, ringcache.ErrNoSeed), errors.Is(err, ringcache.ErrAuth), errors.Is(err, ringcache.ErrMismatch):
		return &codedError{err, exitStart}
	}
	return &codedError{fmt.Errorf("cannot start: %w", err), exitStart}
}
