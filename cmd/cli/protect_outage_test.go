package cli

import "testing"

func TestProtectOutage(t *testing.T) {
	if testing.Short() {
		t.Skip("real processes")
	}

	addrs, _ := twoNodes(t)
	cli := func(code int, args ...string) string {
		stdout, stderr := runTo(t, code, command(t, nil, append(args, "--addr", addrs[0])...))
		return stdout + stderr
	}

	contains(t, cli(exitUsage, "protect", "outage"), "--for 30s")
	contains(t, cli(exitUsage, "protect", "outage", "--for", "1m", "--end"), "either")
	contains(t, cli(exitUsage, "protect", "outage", "--for", "25h"), "1s to 24h")
	contains(t, cli(exitUsage, "protect", "outage", "--for", "1m", "--keys", ""), "--keys")

	contains(t, cli(0, "protect", "outage", "--for", "10m"), "It does nothing")

	contains(t, cli(0, "protect", "rule", "set", "page:* collapse=1s grace=10m"), "grants access", "add when=outage")
	contains(t, cli(0, "protect"), "only while an outage is declared", "outage --for 30s")

	contains(t, cli(0, "protect", "rule", "set", "page:* collapse=1s grace=10m when=outage"), "grants access")
	contains(t, cli(0, "protect", "outage", "--for", "1h", "--by", "ann"), "ann via default has declared", "rules for page:*")
	contains(t, cli(0, "cluster", "status"), "database outage until 20", "declared by ann")
	contains(t, cli(0, "protect"), "ann via default has declared", "outage --end --keys '*' --addr "+addrs[0])

	contains(t, cli(0, "protect", "outage", "--end", "--keys", "page:*"), "A wider outage remains")
	contains(t, cli(0, "protect", "outage", "--end"), "No outage is in force")
}
