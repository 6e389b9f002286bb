package cli

import (
	"slices"
	"testing"
)

// stampede returns the commands of so many clients that load a key at once.
func stampede(key string, loaders int) []string {
	return append(slices.Repeat([]string{"GET " + key}, loaders), slices.Repeat([]string{"SET " + key + " v"}, loaders)...)
}

func TestProtect(t *testing.T) {
	if testing.Short() {
		t.Skip("real processes")
	}
	addrs, _ := twoNodes(t)
	cli := func(code int, args ...string) string {
		stdout, stderr := runTo(t, code, command(t, nil, append(args, "--addr", addrs[1])...))
		return stdout + stderr
	}
	contains(t, cli(0, "protect"), "no recent loads")
	for _, request := range stampede("page:1", 4) {
		for _, addr := range addrs {
			call(t, addr, request)
		}
	}
	contains(t, cli(0, "protect"), "75% of them duplicates", "ringcache protect rule set 'page:* collapse=", "' --addr "+addrs[1], "read timeout of at least")
	for _, addr := range addrs {
		call(t, addr, "INCR paid:7")
	}
	contains(t, cli(0, "protect", "rule", "try", "pa*", "early=on"), "It would also cover:", "paid:<id>", "looks like a counter")
	contains(t, cli(0, "top"), "page:* sends ", "duplicate loads a minute")
	contains(t, cli(0, "protect", "rule", "try", "age:*", "collapse=1s"), "Did you mean page:*?")
	contains(t, cli(0, "protect", "rule", "try", "page:*", "collapse=30s"), "loads would have been saved")
	contains(t, cli(exitUsage, "protect", "rule", "set", "page:* collapse=500"), "with its unit")
	for _, request := range stampede("page:2", 100) {
		for _, addr := range addrs {
			call(t, addr, request)
		}
	}
	// It is the top finding, unless a busy machine has given history an incident.
	contains(t, cli(0, "top"), "Stampede: page:* sends ")
	contains(t, cli(0, "cluster", "status"), "\nfinding ")
	cli(0, "cluster", "wait", "--healthy")
	cli(0, "protect", "rule", "set", "page:* collapse=500ms early=on")
	cli(0, "protect", "rule", "set", "page:* collapse=1s", "early=on")
	contains(t, cli(0, "protect", "rule", "set", "my key", "holdoff=2s"), `"my key" holdoff=2s`, "page:* collapse=1s early=on")
	cli(0, "protect", "rule", "remove", "page:*")
	contains(t, cli(exitFailed, "protect", "rule", "remove", "page:*"), "no rule was set for exactly page:*")
	contains(t, cli(0, "protect", "rule", "list", "-o", "json"), `"in_vain": 0`)
}
