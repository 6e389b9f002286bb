package config

import (
	"cmp"
	"runtime"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/cmd/cli/internal/redisconf"
)

// RedisDefault is the origin of a value that nobody gave to a node which was started as Redis is.
const RedisDefault Origin = "Redis's default"

// ImageVariable is 1 in the image that behaves as Redis's does. It changes a default, which a variable
// of a setting could not do: that would override the redis.conf.
const ImageVariable = "AS_REDIS_IMAGE"

// sources is what the file, the environment and the flags give.
type sources struct {
	defaults, file, environ, flags []given

	redisFile  bool
	directives redisconf.Source
	redis      redisconf.Result
}

// all returns the values, lowest precedence first.
func (s *sources) all() []given { return slices.Concat(s.defaults, s.file, s.environ, s.flags) }

// translateRedis adds what Redis's directives give, each to the source that it stands in.
func (s *sources) translateRedis(in Input) (faults Faults) {
	for _, words := range in.RedisFlags {
		s.directives.AddFlag(words)
	}
	if gives(s.environ, "addr") { // else --port would bring the file's hosts back
		s.directives.Directives = slices.DeleteFunc(s.directives.Directives, func(d redisconf.Directive) bool {
			return d.Name == "bind" && d.Layer == redisconf.File
		})
	}
	s.redis = s.directives.Translate(s.redisContext(in))
	if strings.HasSuffix(in.File, ".conf") && !s.redisFile && len(s.file) == 0 { // it has always been valid as YAML
		s.redis.Warnings = append(s.redis.Warnings, in.File+" sets nothing, so ring-cache's defaults apply: for Redis's, write port 6379 into it")
	}

	for _, f := range s.redis.Faults {
		faults = append(faults, Fault{Where: f.Where, Key: f.Name, What: f.What})
	}

	ownFlags := s.flags
	for _, set := range s.redis.Settings {
		where := set.From.Where
		g := given{key: lookup(set.Key), text: set.Value, where: where, from: cmp.Or(Origin(where), RedisDefault), directive: set.From.Name}
		switch {
		case (set.Key == "data-dir") && (where == ""):
			g.from = Default // that of every server, with or without Redis's defaults
			s.defaults = append(s.defaults, g)
		case set.From.Layer == redisconf.Default:
			s.defaults = append(s.defaults, g)
		case set.From.Layer == redisconf.File:
			s.file = append(s.file, g)
		case gives(ownFlags, set.Key):
			faults = append(faults, Fault{Where: where, What: "sets the same as --" + set.Key, Do: "give one of the two"})
		default:
			s.flags = append(s.flags, g)
		}
	}

	if name := lastOf(s.all(), "addr").directive; name == "" || name == "addr" { // it has overridden bind and port
		s.redis.Listening = redisconf.Listening{}
	}
	return faults
}

func (s *sources) redisContext(in Input) redisconf.Context {
	c := redisconf.Context{Defaults: in.AsRedis || s.redisFile, Addr: lookup("addr").Default}
	for _, k := range keys {
		c.Keys = append(c.Keys, k.Name)
	}

	own := func(name string) (value string) {
		for _, d := range s.directives.Directives {
			if d.Name == name {
				value = strings.Join(d.Args, " ")
			}
		}
		return strings.TrimSpace(cmp.Or(lastOf(s.all(), name).text, value))
	}
	c.Seeded = own("seeds") != "" || cmp.Or(own("discovery"), "static") != "static"

	isProxy := in.Proxy || ((own("upstream") != "") && (own("proxy-addr") == ""))
	c.OwnDir = isProxy || (own("data-dir")+own("warm-dir") != "")
	c.InImage = slices.Contains(in.Environ, ImageVariable+"=1")

	if c.Defaults {
		c.Addr = ":6379"
	} else { // the first node of a cluster has no seeds
		c.Seeded = c.Seeded || own("cluster-secret")+own("cluster-secret"+fileSuffix) != ""
	}
	c.Addr = cmp.Or(own("addr"), c.Addr)
	return c
}

// lastOf returns the value that decides a key, or the zero value.
func lastOf(all []given, name string) given {
	for _, g := range slices.Backward(all) {
		if g.key.Name == name {
			return g
		}
	}
	return given{}
}

// redisConflicts are those between Redis's directives and the effective values.
func (c *Config) redisConflicts(all []given) (faults Faults) {
	o := &c.Options
	addr := lastOf(all, "addr")
	if c.Redis.Listening.NoTCP && (c.UnixSocket == "" || !o.Single || c.Proxy.Addr != "") {
		faults = append(faults, Fault{Where: addr.where, Key: addr.directive,
			What: "turns TCP off, which needs a single node with a unixsocket and without proxy-addr", Do: "give a unixsocket or a port"})
	}

	if c.UnixSocketPerm != 0 && runtime.GOOS == "windows" {
		faults = append(faults, Fault{Key: "unixsocketperm", What: "cannot be applied on Windows", Do: "remove it, and restrict the socket's directory"})
	}

	secure := c.Redis.TLSPort
	switch {
	case secure.Name == "":
	case o.TLSCert == "":
		faults = append(faults, Fault{Where: secure.Where, Key: secure.Name, What: "needs a certificate", Do: "give tls-cert-file and tls-key-file"})
	case o.TLSCA == "" && o.TLSAuthClients != "no":
		faults = append(faults, Fault{Where: secure.Where, Key: secure.Name,
			What: "has no authority to verify clients with", Do: "give tls-ca-cert-file, or write tls-auth-clients no"})
	}
	return faults
}

// redisWarnings says where the node does not do what Redis's directives ask for.
func (c *Config) redisWarnings() []string {
	out := slices.Clone(c.Redis.Warnings)
	if len(c.Redis.Ignored) > 0 {
		out = append(out, "these settings of Redis have no effect here: "+strings.Join(c.Redis.Ignored, ", "))
	}
	if c.Redis.Daemonize && !c.input.AsRedis {
		out = append(out, "daemonize applies only under the name redis-server: `ringcache serve` stays in the foreground")
	}
	if slices.Contains(c.Entries, Entry{"policy", "noeviction", RedisDefault}) {
		out = append(out, "writes fail when memory is full, as in Redis: for a cache, set maxmemory-policy to s3fifo or allkeys-lru")
	}
	return append(out, c.accessWarnings()...)
}

// Detaches reports whether the node is to go into the background.
func (c *Config) Detaches() bool { return c.Redis.Daemonize && c.input.AsRedis }
