package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/node/setting"
)

// A variable outlives the command for which it was exported. This file says when one has changed a server.

func (g given) isVariable() bool {
	return g.key != nil && strings.TrimSuffix(g.where, "_FILE") == g.key.Env()
}

// overrideNote says that a variable has replaced a value of the file. shown is the effective value, with
// secrets masked. It returns "" if the file is silent or agrees, or if a flag has decided.
func overrideNote(before, last given, shown string) string {
	if !last.isVariable() || before.key == nil || before.from == RedisDefault || before.isVariable() || before.text == last.text {
		return ""
	}
	note := fmt.Sprintf("%s overrides %s of %s", last.where, last.key.Name, before.from)
	if !last.key.Secret && shown != "" {
		note += " with " + shown
	}
	return note + ": unset it to use the file's value"
}

// clientHint names the variable to export in place of g's, if the commands that connect read that too.
func clientHint(g given) string {
	name := strings.TrimPrefix(g.where, setting.EnvPrefix)
	if !g.isVariable() || !slices.Contains(clientNames, name) {
		return ""
	}
	return fmt.Sprintf("if %s is meant for commands such as `top`, export %s instead", g.where, ClientPrefix+name)
}

// sentences joins those that are not empty.
func sentences(parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), "; ")
}
