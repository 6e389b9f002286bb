package introspect

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/diagnostics"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/ops/latency"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// param is a row of the CONFIG table.
type param struct {
	key         string        // in the configuration file; "" if it is not written there
	get, stored func() string // the value for CONFIG GET, and for the file
	parse       func(text string) (apply func() error, err error)
}

// fallible is a parameter whose setter may fail.
func fallible[T any](key string, get func() T, parse func(string) (T, error), set func(T) error) param {
	text := func() string { return format(get()) }
	return param{key, text, text, func(text string) (func() error, error) {
		v, err := parse(text)
		return func() error { return set(v) }, err
	}}
}

// variable is a parameter that accepts every value that parses.
func variable[T any](key string, get func() T, parse func(string) (T, error), set func(T)) param {
	return fallible(key, get, parse, func(v T) error {
		set(v)
		return nil
	})
}

// limitOrAuto is a limit that 0 or "auto" lifts. CONFIG GET says 0 then, since its readers expect a number.
func limitOrAuto(key string, get func() int64, parse func(string) (int64, error), set func(int64)) param {
	const auto = "auto"

	p := variable(key, get, func(text string) (int64, error) {
		if strings.EqualFold(text, auto) {
			return 0, nil
		}
		return parse(text)
	}, set)

	p.stored = func() string {
		if get() == 0 {
			return auto
		}
		return format(get())
	}

	return p
}

// fixed is a parameter that can only be set to the value that it has.
func fixed(value any) param {
	same := func(text string) (any, error) {
		if text != format(value) {
			return nil, errors.New("can't set immutable config")
		}
		return value, nil
	}
	return variable("", func() any { return value }, same, func(any) {})
}

func logThreshold(key string, log *latency.Log) param {
	return variable(key, log.Threshold, strictInteger(-1, math.MaxInt64), log.SetThreshold)
}

func logLength(key string, log *latency.Log) param {
	return variable(key, func() int64 { return int64(log.Max()) }, strictInteger(0, diagnostics.MaxKept), func(v int64) { log.SetMax(int(v)) })
}

func format(value any) string {
	switch value {
	case true:
		return "yes"
	case false:
		return "no"
	}
	return fmt.Sprint(value)
}

func anyText(text string) (string, error) { return text, nil }

func parseYesNo(text string) (bool, error) {
	text = strings.ToLower(text)
	if text != "yes" && text != "no" {
		return false, errors.New("argument must be 'yes' or 'no'")
	}
	return text == "yes", nil
}

var errNoInteger = errors.New("argument couldn't be parsed into an integer")

func outOfRange(lo, hi int64) error {
	return fmt.Errorf("argument must be between %d and %d inclusive", lo, hi)
}

// integer parses a number from lo to hi.
func integer(lo, hi int64) func(string) (int64, error) {
	return func(text string) (int64, error) {
		v, err := strconv.ParseInt(text, 10, 64)
		switch {
		case err != nil:
			return 0, errNoInteger
		case v < lo || v > hi:
			return 0, outOfRange(lo, hi)
		}
		return v, nil
	}
}

// strictInteger also refuses a plus sign and leading zeros, as Redis does.
func strictInteger(lo, hi int64) func(string) (int64, error) {
	return func(text string) (int64, error) {
		if _, ok := resp.ParseInt([]byte(text)); !ok {
			return 0, errNoInteger
		}
		return integer(lo, hi)(text)
	}
}

// upTo parses a number from 0 to hi, and names the range in every error.
func upTo(hi int64) func(string) (int64, error) {
	return func(text string) (int64, error) {
		if v, err := integer(0, hi)(text); err == nil {
			return v, nil
		}
		return 0, outOfRange(0, hi)
	}
}

func parseLimit(text string) (int64, error) {
	bytes, err := parseMemory(text)
	if err == nil && bytes == 0 {
		err = errors.New("argument must be above 0: a cache without a limit would fill the machine")
	} else if err == nil && bytes < minMemory {
		err = errors.New("argument must be at least 16kb")
	}
	return bytes, err
}

func parseMaxCollection(text string) (int, error) {
	bytes, err := parseMemory(text)
	if err == nil && (bytes < setting.LeastMaxCollection || bytes > setting.GreatestMaxCollection) {
		return 0, outOfRange(setting.LeastMaxCollection, setting.GreatestMaxCollection)
	}
	return int(bytes), err
}

func parseSparedPercent(text string) (int64, error) {
	return upTo(setting.MaxSparedPercent)(strings.TrimSuffix(text, "%"))
}

func parseMaxValue(text string) (int, error) {
	bytes, err := parseMemory(text)
	if err == nil && (bytes < setting.LeastMaxValue || bytes > setting.GreatestMaxValue) {
		return 0, outOfRange(setting.LeastMaxValue, setting.GreatestMaxValue)
	}
	return int(bytes), err
}

// parseMemory reads a size as Redis writes it: a number with an optional unit
// (b, k, kb, m, mb, g, gb; k is 1000, kb is 1024).
func parseMemory(s string) (int64, error) {
	s = strings.ToLower(strings.TrimSpace(s))
	digits := strings.TrimRight(s, "abcdefghijklmnopqrstuvwxyz")
	units := map[string]int64{"": 1, "b": 1, "k": 1000, "kb": 1 << 10, "m": 1000 * 1000, "mb": 1 << 20, "g": 1000 * 1000 * 1000, "gb": 1 << 30}
	unit, ok := units[s[len(digits):]]
	v, err := strconv.ParseInt(digits, 10, 64)
	if !ok || err != nil || v < 0 || v > 1<<62/unit {
		return 0, errors.New("argument must be a memory value")
	}
	return v * unit, nil
}

// redisPolicies are Redis's names for the eviction policies that it has too.
var redisPolicies = map[string]string{"lru": "allkeys-lru", "lfu": "allkeys-lfu", "ttl": "volatile-ttl"}

// policyName is the name of a policy as Redis's tools know it, or else its own.
func policyName(name string) string { return cmp.Or(redisPolicies[name], name) }

// redisPolicyName is policyName that never leaves Redis's names, since clients compare it with those.
// The policies that Redis lacks may evict any key, and keep what is read.
func redisPolicyName(name string) string {
	name = policyName(name)
	if name == "noeviction" || strings.HasPrefix(name, "allkeys-") || strings.HasPrefix(name, "volatile-") {
		return name
	}
	return "allkeys-lru"
}

// parsePolicy finds the policy that is meant, by its own name or Redis's. custom names the program's own, if any.
func parsePolicy(v, custom string) (string, error) {
	v = strings.ToLower(v)
	var names []string
	all := engine.Policies()
	if custom != "" {
		all = append(all, custom)
	}
	for _, own := range all {
		redis := policyName(own)
		if slices.Contains(all, redis) {
			redis = own // that name is a policy of its own
		}
		if v == own || v == redis {
			return own, nil
		}
		names = append(names, own)
		if redis != own {
			names = append(names, redis)
		}
	}
	return "", errors.New("argument(s) must be one of the following: " + strings.Join(names, ", "))
}
