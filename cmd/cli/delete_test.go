package cli

import (
	"testing"
)

func TestDeleteByPrefixAndMemory(t *testing.T) {
	t.Parallel()
	base := freePorts(t, 2)
	node, proxy := devAddr(base), devAddr(base+1)
	start(t, command(t, nil, "serve", "--addr", node, "--proxy-addr", proxy, "--max-memory", "64mb"))
	run := func(code int, args ...string) string {
		stdout, stderr := runTo(t, code, command(t, nil, args...))
		return stdout + stderr
	}
	contains(t, call(t, proxy, "MSET page:1 a page:2 b pages c"), "+OK")
	contains(t, call(t, node, "ACL SETUSER app on >pw ~page:1* +@all"), "+OK")
	contains(t, run(exitOK, "delete", "--prefix", "page:", "--dry-run", "--addr", proxy), `would delete 2 keys`)
	contains(t, run(exitOK, "delete", "--prefix", "page:", "--db", "1", "--addr", node), `deleted 0 keys`)
	contains(t, run(exitFailed, "delete", "--prefix", "page:", "--user", "app", "--password", "pw", "--addr", node), "NOPERM")
	contains(t, run(exitOK, "delete", "--prefix", "page:1", "--user", "app", "--password", "pw", "--addr", node, "-o", "json"), `"keys": 1`)
	contains(t, run(exitUsage, "delete", "--prefix", "page:*", "--addr", node), "not a pattern")
	contains(t, run(exitUsage, "delete", "--addr", node), "--prefix is required")
	contains(t, run(exitOK, "delete", "--prefix", "page:", "--addr", proxy), `deleted 1 keys`)
	contains(t, call(t, node, "DBSIZE")+call(t, node, "GET page:1")+bulk(t, node, "GET pages"), ":1$-1c")
	contains(t, run(exitOK, "cluster", "memory", "--addr", node), "0.5 x", "50.0%", "as measured")
}
