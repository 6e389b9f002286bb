package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/setting"
)

// Warnings lists what is valid, but probably not what was meant.
func (c *Config) Warnings() (out []string) {
	o := &c.Options
	if m, err := c.Memory(); err == nil && o.MaxMemory > m.Bytes {
		out = append(out, fmt.Sprintf("max-memory %s is above the %s that this process may use (%s): memory runs out before anything is evicted; lower it",
			setting.FormatSize(o.MaxMemory), setting.FormatSize(m.Bytes), m.Of))
	}
	if len(o.Classes) > 0 && o.Policy != "priority" {
		out = append(out, "classes have no effect on eviction under the policy "+o.Policy+": set policy to priority")
	}
	if setting.Exposed(o.Addr) && o.Password == "" && o.ACLFile == "" && !slices.ContainsFunc(o.Users, definesDefault) {
		out = append(out, "anybody who reaches "+o.Addr+" can read, write and stop the cache, since cluster-secret does not apply to clients: set password")
	}
	return out
}

func definesDefault(rules string) bool { return strings.HasPrefix(rules, "default ") }
