package config

import (
	"cmp"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/transport/acl"
)

// ExtraFlagsVariable has flags that the entry point of Valkey's image adds to the command line.
const ExtraFlagsVariable = "VALKEY_EXTRA_FLAGS"

// HasRedisName reports whether the program was started as redis-server or valkey-server.
func (c *Config) HasRedisName() bool { return c.input.AsRedis }

// HasRedisDefaults reports whether it has that name, or a redis.conf.
func (c *Config) HasRedisDefaults() bool { return c.input.AsRedis || c.redisFile }

// DataDirIsDefault reports whether the node has a data directory that nobody has asked for.
func (c *Config) DataDirIsDefault() bool {
	return slices.ContainsFunc(c.Entries, func(e Entry) bool { return (e.Key == "data-dir") && (e.Origin == Default) && (e.Value != "") })
}

func (g given) isRedisDir() bool {
	return g.directive == "dir" || g.directive == "save" || g.from == Default
}

// StandIn returns what the node has to know of Redis's directives.
func (c *Config) StandIn() node.StandIn {
	s := node.StandIn{SnapshotDir: c.redisDir && c.Options.WarmDir == "", Disabled: c.Redis.Disabled}
	if s.SnapshotDir {
		s.DirIsDefault = c.DataDirIsDefault()
		s.Save = c.Redis.Save
	}

	host, _, _ := net.SplitHostPort(c.Options.Addr)
	if len(c.Redis.Listening.Binds) > 0 {
		host = c.Redis.Bind
	}
	s.Params = map[string]string{
		"bind":           cmp.Or(host, "* -::*"),
		"unixsocket":     c.UnixSocket,
		"unixsocketperm": strconv.FormatUint(uint64(c.UnixSocketPerm), 8),
		"pidfile":        c.PIDFile,
		"logfile":        c.LogFile,
		"aclfile":        c.Options.ACLFile,
	}
	if c.HasRedisDefaults() || c.redisDir {
		s.Params["dir"], _ = filepath.Abs(c.Redis.Dir) // empty if the working directory is gone
	}
	return s
}

// accessWarnings says where a configuration that was written for Redis protects less than it seems to.
func (c *Config) accessWarnings() (out []string) {
	if !c.HasRedisDefaults() {
		return nil
	}

	for _, pair := range c.input.Environ {
		if flags, found := strings.CutPrefix(pair, ExtraFlagsVariable+"="); found && flags != "" {
			out = append(out, ExtraFlagsVariable+" is read only by the entry point of the image's -redis tag: give its flags on the command line")
		}
	}

	users, err := c.users()
	if err != nil { // the node reports it
		return out
	}
	if password := c.Options.Password; password != "" && !slices.Contains(users.Default().Rules().Passwords(), acl.Hash(password)) {
		out = append(out, "requirepass has no effect, since the user default has rules of its own: change the password there")
	}
	return out
}
