package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/internal/gateway/cutover"
	"github.com/ringcache/ringcache/internal/gateway/dumpfile"
	"github.com/ringcache/ringcache/internal/gateway/importer"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// importFlags name the three parties of a move: the new cluster, the old cache and the proxies.
type importFlags struct {
	access, oldAccess, proxyAccess accessFlags

	from, proxies                     []string
	through                           string
	oneDB                             func() bool // --db was given
	db, rate                          int
	needsFrom, ignoreFlags, keepFlags bool
}

// addFor adds the access flags under a prefix. They are hidden; the flag of that name mentions them.
func (f *accessFlags) addFor(flags *pflag.FlagSet, prefix string) (usage string) {
	var own pflag.FlagSet
	f.add(&own)
	own.VisitAll(func(flag *pflag.Flag) {
		flag.Name, flag.Hidden = prefix+"-"+flag.Name, true
		flags.AddFlag(flag)
	})
	return fmt.Sprintf(";\nsign in with --%[1]s-user, --%[1]s-password, --%[1]s-tls, --%[1]s-tls-ca and so on", prefix)
}

func (f *accessFlags) linkOptions() (respclient.Options, error) {
	dial, err := f.dialer()
	return respclient.Options{Dialer: dial, Username: f.user, Password: f.password}, err
}

func (f *importFlags) addFrom(flags *pflag.FlagSet, usage string) {
	flags.StringSliceVar(&f.from, "from", nil, usage+f.oldAccess.addFor(flags, "from")+"; or set RINGCLI_OLD_PASSWORD")
	f.oldAccess.password = setting.Password(config.ClientValue("OLD_PASSWORD"))
}

func (f *importFlags) addSources(flags *pflag.FlagSet) {
	f.needsFrom = true
	f.addFrom(flags, "the old cache: host:port of each server (one node of a cluster), memcached://host:port,\nRDB or AOF files, or an AOF directory")
	flags.StringVar(&f.through, "through", "", "address of the Twemproxy or Codis in front of those servers; values are read through it")
	flags.IntVar(&f.db, "db", 0, "read only this database, and store its keys in database 0; by default each keeps its number")
	f.oneDB = func() bool { return flags.Changed("db") }
	flags.IntVar(&f.rate, "rate", 0, "maximum keys per second; the cluster's warm-rate if not given, or 5000 if that is auto")
	flags.BoolVar(&f.ignoreFlags, "ignore-flags", false, "also take memcached values whose client flags are not 0, without the flags")
	flags.BoolVar(&f.keepFlags, "keep-flags", false, "take such values with their flags, for clients of the proxy's memcached-addr")
}

func (f *importFlags) addProxies(flags *pflag.FlagSet, usage string) {
	flags.StringSliceVar(&f.proxies, "proxy", nil, usage+f.proxyAccess.addFor(flags, "proxy"))
}

func (f *importFlags) check() error {
	switch {
	case f.needsFrom && len(f.from) == 0:
		return errors.New("--from is missing: name the servers or files of the old cache")
	case f.ignoreFlags && f.keepFlags:
		return errors.New("--ignore-flags and --keep-flags contradict each other; choose one")
	case f.rate < 0 || f.db < 0:
		return errors.New("--rate and --db cannot be negative")
	}
	for prefix, access := range map[string]*accessFlags{"--from-": &f.oldAccess, "--proxy-": &f.proxyAccess} {
		if _, err := access.dialer(); err != nil {
			return errors.New(strings.ReplaceAll(err.Error(), "--", prefix))
		}
	}
	return cmp.Or(checkAddrs(f.proxies), checkAddrs(strings.Fields(f.through)))
}

// fleet returns the proxies. Without access flags of their own they are reached like the nodes.
func (f *importFlags) fleet() cutover.Fleet {
	access := cmp.Or(f.proxyAccess, f.access)
	o, _ := access.linkOptions() // checked before
	return cutover.Fleet{Addrs: f.proxies, Link: o}
}

// open returns the sources of --from, each once. The caller closes them, also after an error.
func (f *importFlags) open(ctx context.Context) (sources []importer.Source, err error) {
	for _, name := range f.from {
		some, err := f.openOne(ctx, strings.TrimSpace(name))
		if errors.Is(err, errs.ErrAuth) {
			err = fmt.Errorf("%w; check --from-user and --from-password", err)
		}
		if err != nil {
			return sources, fmt.Errorf("--from: %w", err)
		}
		if slices.ContainsFunc(sources, func(s importer.Source) bool { return s.String() == some[0].String() }) {
			_ = some[0].Close() // another node of the same cluster
			continue
		}
		sources = append(sources, some...)
	}
	return sources, nil
}

func (f *importFlags) openOne(ctx context.Context, name string) (sources []importer.Source, err error) {
	o, _ := f.oldAccess.linkOptions() // checked before
	addr, memcached := strings.CutPrefix(strings.TrimPrefix(name, "redis://"), "memcached://")
	addr = strings.TrimSuffix(strings.TrimSuffix(addr, "/0"), "/")
	switch _, notFile := os.Stat(name); {
	case f.through != "" && (notFile == nil || memcached):
		return nil, usage(errors.New("--through is for Redis servers, not for files or memcached"))
	case notFile == nil:
		db := importer.AllDatabases
		if f.oneDB != nil && f.oneDB() {
			db = f.db
		}
		file, err := dumpfile.Open(ctx, name, db)
		return []importer.Source{file}, err
	case strings.Contains(name, "@") || strings.HasPrefix(name, "rediss:"):
		return nil, usage(errors.New("give host:port, and the rest as --from-user, --from-password and --from-tls"))
	case checkAddrs([]string{addr}) != nil:
		return nil, usage(fmt.Errorf("%q is neither host:port nor a file: %w", shownSource(f.from, name), errors.Unwrap(notFile)))
	case f.db != 0 && memcached:
		return nil, usage(errors.New("--db is for Redis servers and files; memcached has no databases"))
	case memcached:
		m, err := importer.OpenMemcached(ctx, o, addr)
		if err == nil {
			m.IgnoreFlags, m.KeepFlags = f.ignoreFlags, f.keepFlags
		}
		return []importer.Source{m}, err
	}
	o.DB = f.db
	servers, err := importer.OpenRedis(ctx, o, addr, f.through)
	for _, s := range servers {
		s.OneDatabase = s.OneDatabase || f.oneDB != nil && f.oneDB()
		sources = append(sources, s)
	}
	return sources, err
}

// shownSource returns what an error may repeat of one item of --from, which may be the beginning
// of a URL whose password has a comma.
func shownSource(all []string, name string) string {
	if list := strings.Join(all, ","); setting.HoldsLogin(list) {
		return setting.ShownAddress(list)
	}
	if strings.Contains(name, ":") || strings.Contains(name, "=") {
		return setting.ShownAddress(name)
	}
	return name // of a file, which may have spaces
}
