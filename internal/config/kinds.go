package config

import (
	"fmt"
	"log/slog"
	"net/netip"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/internal/topology"
)

// The kinds of values: each function completes a row of the table with its parser.

func address(k Key, emptyHost bool, at func(*Config) *string) Key {
	k.Kind = "address"
	k.set = func(c *Config, s string) (string, error) {
		if s == "" && k.Default == "" {
			return "", nil
		}
		v, err := parseHostPort(s, emptyHost)
		*at(c) = v
		return v, err
	}
	return k
}

// ip is an IP address without a port.
func ip(k Key, at func(*Config) *string) Key {
	k.Kind = "IP address"
	k.set = func(c *Config, s string) (string, error) {
		if s == "" {
			return "", nil
		}
		v, err := netip.ParseAddr(s)
		if err != nil || v.Zone() != "" || v.IsUnspecified() || v.IsMulticast() {
			return "", bad("give an IP address of this machine without a port", "%q is none", s)
		}
		*at(c) = v.Unmap().String()
		return *at(c), nil
	}
	return k
}

func text(k Key, limit int, at func(*Config) *string) Key {
	k.Kind, k.Limit = "text", fmt.Sprintf("up to %d bytes, one line", limit)
	k.set = func(c *Config, s string) (string, error) {
		s = strings.TrimSpace(s)
		switch {
		case strings.ContainsFunc(s, unicode.IsControl):
			return "", bad("remove it", "contains a control character")
		case len(s) > limit:
			return "", bad("shorten it", "has %d bytes, limit %d", len(s), limit)
		case s == "" && k.Default != "":
			return "", bad("give one or leave the key out", "has no value")
		}
		*at(c) = s
		return s, nil
	}
	return k
}

// secret is a text with a least length, of which a fault tells the length only.
func secret(k Key, least, limit int, at func(*Config) *string) Key {
	k = text(k, limit, at)
	set := k.set
	k.Limit = fmt.Sprintf("%d to %d bytes, one line", least, limit)
	k.set = func(c *Config, s string) (string, error) {
		shown, err := set(c, s)
		if err == nil && shown != "" && len(shown) < least {
			return "", bad("take a random one, such as `openssl rand -hex 32` prints", "has %d bytes, at least %d are needed: a shorter one can be guessed", len(shown), least)
		}
		return shown, err
	}
	return k
}

func list(k Key, at func(*Config) *[]string) Key {
	k.Kind, k.list = "list", true
	k.Limit = "host:port each"
	k.set = func(c *Config, s string) (string, error) {
		var items []string
		for item := range strings.SplitSeq(s, ",") {
			if item = strings.TrimSpace(item); item == "" {
				continue
			}
			v, err := parseHostPort(item, false)
			if err != nil {
				return "", err
			}
			items = append(items, v)
		}
		*at(c) = items
		return strings.Join(items, ","), nil
	}
	return k
}

func size[T int | int64](k Key, lo, hi int64, at func(*Config) *T) Key {
	k.Kind, k.Limit = "size", FormatSize(lo)+" to "+FormatSize(hi)
	k.set = func(c *Config, s string) (string, error) {
		n, err := ParseSize(s)
		if err != nil {
			return "", err
		}
		if n < lo || n > hi {
			return "", bad("choose "+k.Limit, "%s is out of range", FormatSize(n))
		}
		*at(c) = T(n)
		return FormatSize(n), nil
	}
	return k
}

// auto leaves a value to the defaults of Options.
const auto = "auto"

func orAuto(k Key) Key {
	set := k.set
	k.Kind, k.Limit = k.Kind+" or auto", k.Limit+", or auto"
	k.set = func(c *Config, s string) (string, error) {
		if strings.EqualFold(strings.TrimSpace(s), auto) {
			return auto, nil
		}
		return set(c, s)
	}
	return k
}

func maxMemory(k Key) Key {
	k.Kind, k.Limit = "size or per cent", "16kb to 1tb, or 1% to 90%"
	k.set = func(c *Config, s string) (string, error) {
		percent, ok, err := parsePercent(s)
		if err != nil {
			return "", err
		}
		var shown string
		if ok {
			m, err := c.memory()
			if err != nil {
				return "", bad("give max-memory as a size, for example 1gb", "%s of what? %s", s, err)
			}
			c.Options.MaxMemory = min(int64(float64(m.Bytes)*percent/100), ringcache.MaxMemoryLimit)
			shown = fmt.Sprintf("%s (%s of %s, %s)", FormatSize(c.Options.MaxMemory), s, FormatSize(m.Bytes), m.Of)
		} else {
			if c.Options.MaxMemory, err = ParseSize(s); err != nil {
				return "", err
			}
			shown = FormatSize(c.Options.MaxMemory)
		}
		if c.Options.MaxMemory < minMemory {
			do := "give at least " + FormatSize(minMemory)
			if n, err := strconv.Atoi(s); err == nil && n > 90 {
				do += "; did you mean " + s + "mb?"
			} else if n > 0 {
				do += "; did you mean " + s + "% or " + s + "gb?"
			}
			return "", bad(do, "%s is too little", shown)
		}
		if c.Options.MaxMemory > ringcache.MaxMemoryLimit {
			return "", bad("give at most "+FormatSize(ringcache.MaxMemoryLimit)+", and run several nodes", "%s is too much for one node", shown)
		}
		return shown, nil
	}
	return k
}

func duration(k Key, lo, hi time.Duration, at func(*Config) *time.Duration) Key {
	k.Kind, k.Limit = "duration", fmt.Sprintf("%s to %s", lo, hi)
	k.set = func(c *Config, s string) (string, error) {
		d, err := parseDuration(s, lo, hi)
		*at(c) = d
		return d.String(), err
	}
	return k
}

func count(k Key, lo, hi int, at func(*Config) *int) Key {
	k.Kind, k.Limit = "count", fmt.Sprintf("%d to %d", lo, hi)
	k.set = func(c *Config, s string) (string, error) {
		n, err := parseInt(s, lo, hi)
		*at(c) = n
		return strconv.Itoa(n), err
	}
	return k
}

// number is a whole number that set turns into what Options call it.
func number(k Key, lo, hi int, set func(*Config, int)) Key {
	k.Kind, k.Limit = "count", fmt.Sprintf("%d to %d", lo, hi)
	k.set = func(c *Config, s string) (string, error) {
		n, err := parseInt(s, lo, hi)
		if err == nil {
			set(c, n)
		}
		return strconv.Itoa(n), err
	}
	return k
}

// least maps a limit to what Diagnostics call it: their zero is the default, so 0
// becomes the least limit there is.
func least(n int, unit int64) int64 {
	switch {
	case n < 0:
		return -1
	case n == 0:
		return 1
	}
	return int64(n) * unit
}

// kept maps a length: their zero is the default, and what is negative none.
func kept(n int) int {
	if n == 0 {
		return -1
	}
	return n
}

// weight maps 0 to what Options call it: their zero is the default.
func weight(k Key) Key {
	k.Kind, k.Limit = "number", fmt.Sprintf("0 to %g", float64(topology.MaxWeight))
	k.set = func(c *Config, s string) (string, error) {
		f, err := parseFloat(s, 0, topology.MaxWeight)
		if c.Options.Weight = f; f == 0 {
			c.Options.Weight = -1
		}
		return strconv.FormatFloat(f, 'g', -1, 64), err
	}
	return k
}

func oneOf(k Key, at func(*Config) *string) Key {
	k.Kind = "one of"
	k.set = func(c *Config, s string) (string, error) {
		v, err := parseOneOf(strings.TrimSpace(s), k.Values)
		*at(c) = v
		return v, err
	}
	return k
}

// yesNo is a switch of Redis's, which CONFIG SET and CONFIG REWRITE call the same.
func yesNo(k Key, at func(*Config) *bool) Key {
	k.Kind, k.Values = "one of", []string{"no", "yes"}
	k.set = func(c *Config, s string) (string, error) {
		v, err := parseSwitch(s, "yes", "no")
		*at(c) = v == "yes"
		return v, err
	}
	return k
}

// toggle is on or off. As a flag it may stand without a value: on.
func toggle(k Key, at func(*Config) *bool) Key {
	k.Kind, k.Values = "switch", []string{"on", "off"}
	k.set = func(c *Config, s string) (string, error) {
		v, err := parseSwitch(s, "on", "off")
		*at(c) = v == "on"
		return v, err
	}
	return k
}

func logLevel(k Key) Key {
	levels := map[string]slog.Level{"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "error": slog.LevelError}
	k.Kind = "one of"
	k.set = func(c *Config, s string) (string, error) {
		v, err := parseOneOf(strings.TrimSpace(s), k.Values)
		c.LogLevel = levels[v]
		return v, err
	}
	return k
}

// autoMeans is orAuto for a key whose auto is not the default of Options.
func autoMeans(apply func(*Config), k Key) Key {
	k = orAuto(k)
	set := k.set
	k.set = func(c *Config, s string) (string, error) {
		shown, err := set(c, s)
		if shown == auto {
			apply(c)
		}
		return shown, err
	}
	return k
}

// weighByMemory gives a node one unit of weight per gigabyte.
func weighByMemory(c *Config) {
	c.Options.Weight = min(float64(c.Options.MaxMemory)/(1<<30), topology.MaxWeight)
}
