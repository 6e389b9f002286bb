//go:build integration

package compat

import (
	"slices"
	"strings"
)

// adapt removes the hash tags of a command if keys are to be spread over all slots.
func (h *history) adapt(args []string) []string {
	if disputed(args) || h.omits(args) {
		return []string{"PING"}
	}
	if !h.spread && args[0] == "SELECT" && args[1] != "x" {
		return []string{"SELECT", "0"} // a cluster of Redis has no other
	}
	if !h.spread {
		return args
	}
	if slices.Contains([]string{"READONLY", "READWRITE", "ASKING"}, args[0]) {
		return []string{"PING"} // a single node accepts them, and Redis does not
	}
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "{", "(")
	}
	return args
}

func (h *history) omits(args []string) bool {
	return (h.omitted != nil) && h.omitted.MatchString(strings.Join(args, " "))
}
