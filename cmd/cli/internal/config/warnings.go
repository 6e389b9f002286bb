package config

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/discovery"
	"github.com/ringcache/ringcache/internal/lib/textfile"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/keyclass"
)

// Warnings lists what is valid, but probably not what was meant.
func (c *Config) Warnings() (out []string) {
	o := &c.Options
	for _, p := range [][2]string{{"password", o.Password}, {"upstream-password", c.Proxy.Upstream.Password}, {"old-password", c.Proxy.Old.Password}} {
		if strings.TrimSpace(p[1]) != p[1] {
			out = append(out, p[0]+" begins or ends with a space, which is part of it: remove the space if that is not meant")
		}
	}
	if c.Proxy.Alone {
		return append(out, c.proxyWarnings()...)
	}
	if m, err := c.Memory(); err == nil && o.MaxMemory+memoryMargin > m.Bytes {
		out = append(out, marginWarning(o.MaxMemory, m))
	}
	out = append(out, keyClassWarnings(setting.Values(*o).WithDefaults())...)
	if _, registry := o.Discovery.(discovery.Registrar); !registry && c.DiscoveryToken+c.DiscoveryCA+c.DiscoveryCert+c.DiscoveryKey != "" {
		out = append(out, "discovery-token, -ca, -cert and -key have no effect unless discovery names etcd or Consul")
	}
	out = append(out, c.loopbackWarnings(context.Background(), func(context.Context) []string { return o.Seeds })...)
	for _, p := range [][2]string{{"data-dir", o.DataDir}, {"warm-dir", o.WarmDir}} {
		if (p[1] != noDir) && slices.Contains([]string{"off", "no", "false", "none"}, strings.ToLower(p[1])) {
			out = append(out, p[0]+" names a directory called "+p[1]+": to keep no entries, write off")
		}
	}
	if c.states("timeout") && c.Proxy.Addr == "" {
		out = append(out, "timeout is the proxy's limit for a command, and has no effect without proxy-addr: idle-timeout closes idle clients")
	}
	switch {
	case !setting.Exposed(o.Addr) || !admitsAnybody(o):
	case (*setting.Values)(o).Protected():
		out = append(out, protectedNotice)
	case o.ClusterSecret == "":
		out = append(out, "anybody who reaches "+o.Addr+" can read, write and stop the cache: set password")
	default:
		out = append(out, "anybody who reaches "+o.Addr+" can read, write and stop the cache, since cluster-secret does not apply to clients: set password")
	}
	return append(out, c.redisWarnings()...)
}

const protectedNotice = "clients of other machines are refused (protected mode): set password, or protected-mode no if only trusted clients can connect"

// states tells whether the user has given a key, be it with its default value.
func (c *Config) states(key string) bool {
	return slices.ContainsFunc(c.Entries, func(e Entry) bool { return e.Key == key && e.Origin != Default })
}

// proxyWarnings is Warnings for a proxy without a node.
func (c *Config) proxyWarnings() (out []string) {
	for _, e := range c.Entries {
		if _, used := lookup(e.Key).ForProxy(); !used && e.Origin != Default {
			out = append(out, fmt.Sprintf("%s (%s) has no effect on a proxy", e.Key, e.Origin))
		}
	}
	switch o := &c.Options; {
	case !setting.Exposed(o.Addr) || !admitsAnybody(o) || c.Proxy.Auth == "client":
	case (*setting.Values)(o).Protected():
		out = append(out, protectedNotice)
	default:
		out = append(out, "anybody who reaches "+o.Addr+" can read and write the cache: set password")
	}
	return out
}

// admitsAnybody reports whether a client gets in without a password.
func admitsAnybody(o *ringcache.Options) bool {
	if st, err := os.Stat(o.ACLFile); err == nil && !st.Mode().IsRegular() {
		return false // a pipe can be read only once, and the node must get it
	}
	file, _ := textfile.Read(o.ACLFile) // the node reports a file that it cannot read
	for _, line := range append(strings.Split(string(file), "\n"), o.Users...) {
		words := strings.Fields(strings.TrimPrefix(strings.TrimSpace(line), "user "))
		if len(words) > 0 && words[0] == "default" {
			return slices.Contains(words, "on") && slices.Contains(words, "nopass")
		}
	}
	return o.Password == ""
}

// keyClassWarnings says where other settings keep a class from getting what it asks for.
func keyClassWarnings(v setting.Values) (out []string) {
	classes, err := keyclass.ParseSetting(v.KeyClasses)
	if err != nil {
		return nil
	}

	room := keyclass.Room{Memory: v.MaxMemory, Replicas: v.Replicas, Unsharded: v.Unsharded()}
	if v.Replicas > 0 {
		room.ReplicaShare = v.ReplicaMemory
	}

	_, sum := room.Wishes(classes)
	if sum > room.ForKeys() {
		out = append(out, fmt.Sprintf("the quotas of key-classes are cut to %d%% of max-memory in all: lower them, or raise max-memory",
			(100*room.ForKeys()+v.MaxMemory/2)/v.MaxMemory))
	}
	if !room.Unsharded && room.ReplicaShare > 0 && sum*int64(v.Replicas) > room.ForReplicas() {
		out = append(out, "the replicas of key-classes do not fit into 80% of replica-memory: raise that, or lower the quotas")
	}

	return out
}
