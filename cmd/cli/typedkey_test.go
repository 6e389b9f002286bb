package cli

import (
	"slices"
	"strings"
	"testing"
)

func TestEveryCommandReadsTheDatabaseOfAKey(t *testing.T) {
	t.Parallel()
	node := devAddr(freePorts(t, 1))
	start(t, command(t, nil, "serve", "--addr", node, "--max-memory", "64mb"))
	contains(t, call(t, node, `SET "a b" v`)+call(t, node, `MOVE "a b" 3`), "+OK:1")
	for user, rule := range map[string]string{"full": "alldbs", "zero": "db=0", "three": "db=3"} {
		contains(t, call(t, node, "ACL SETUSER "+user+" on >pw ~* +@all "+rule), "+OK")
	}

	run := func(code int, user, line, word string) string {
		args := strings.Fields(line + " --addr " + node + " --password pw --user " + user)
		args[slices.Index(args, "KEY")] = word
		stdout, stderr := runTo(t, code, command(t, nil, args...))
		return stdout + stderr
	}

	const key = `db3:"a b"`
	for line, want := range map[string]string{
		"why KEY":                        "present",
		"delete --dry-run --prefix KEY":  `would delete 1 keys`,
		"protect rule set KEY jitter=1%": key + " jitter=1%",
		"hotkeys rule set KEY ask":       key,
	} {
		contains(t, run(exitOK, "full", line, key), want)
		contains(t, run(exitOK, "three", line, key), want)
		contains(t, run(exitFailed, "zero", line, key), "permissions")
		contains(t, run(exitUsage, "full", line, `db1024:"a b"`), "names no database")
	}

	contains(t, run(exitUsage, "full", "why KEY --db 2", key), "leave one out")
	contains(t, run(exitUsage, "full", "delete --prefix KEY --db 0", key), "leave one out")
	contains(t, run(exitUsage, "full", "delete --prefix KEY", key+"*"), "nothing behind")
	contains(t, run(exitUsage, "full", "delete --prefix KEY", `db3:""`), "must not be empty")
	contains(t, run(exitOK, "three", "delete --prefix KEY", `db3:"a"`), "deleted 1 keys", `"a" in database 3`)
}
