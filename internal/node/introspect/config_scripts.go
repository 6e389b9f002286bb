package introspect

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

// parseSetting reads the value of a key as the configuration file does.
func parseSetting(name, text string) (setting.Values, error) {
	var v setting.Values
	keys := setting.Keys(&v, new(setting.Process))
	at := slices.IndexFunc(keys, func(k setting.Key) bool { return k.Name == name })

	_, err := keys[at].Set(text)
	return v, err
}

// scriptBound is a parameter that reads "auto" while it is 0.
func scriptBound(key string, bound *atomic.Int64, show func(int64) string, pick func(setting.Values) int64) param {
	get := func() string {
		if n := bound.Load(); n > 0 {
			return show(n)
		}
		return "auto"
	}

	parse := func(text string) (func() error, error) {
		v, err := parseSetting(key, text)
		return func() error {
			bound.Store(pick(v))
			return nil
		}, err
	}
	return param{key: key, get: get, stored: get, parse: parse}
}

func scriptTime(host *exec.ScriptHost) param {
	show := func(millis int64) string { return (time.Duration(millis) * time.Millisecond).String() }
	return scriptBound("script-time", &host.Millis, show, func(v setting.Values) int64 { return v.ScriptTime.Milliseconds() })
}

func scriptMemory(host *exec.ScriptHost) param {
	show := func(bytes int64) string { return format(bytes) }
	return scriptBound("script-memory", &host.Bytes, show, func(v setting.Values) int64 { return v.ScriptMemory })
}

func luaTimeLimit(host *exec.ScriptHost) param {
	parse := func(text string) (int64, error) {
		v, err := parseSetting("lua-time-limit", text)
		return v.LuaTimeLimit.Milliseconds(), err
	}
	return variable("lua-time-limit", host.BaseMillis.Load, parse, host.BaseMillis.Store)
}
