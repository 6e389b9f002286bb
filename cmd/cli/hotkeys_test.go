package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestHotKeysAndBigKeys(t *testing.T) {
	if testing.Short() {
		t.Skip("real processes")
	}
	addrs, _ := twoNodes(t)
	cli := func(code int, args ...string) string {
		stdout, stderr := runTo(t, code, command(t, nil, append(args, "--addr", addrs[1])...))
		return stdout + stderr
	}
	file := filepath.Join(t.TempDir(), "rules.txt")
	if err := os.WriteFile(file, []byte("\ufeff# ours\r\n* ASK reads=5\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	contains(t, cli(0, "hotkeys", "rule", "load", file), "reads=5", "cluster")
	contains(t, cli(exitUsage, "hotkeys", "rule", "set", "pay:*", "sometimes"), "never, ask, auto or pin")
	contains(t, cli(exitUsage, "hotkeys", "rule", "load", os.DevNull), "is empty")
	cli(0, "hotkeys", "rule", "set", "my key", "pin")
	contains(t, cli(0, "hotkeys", "rule", "export"), "\"my key\" pin\n* ask reads=5\n")
	for _, addr := range addrs {
		call(t, addr, "SET sku "+strings.Repeat("v", 2048))
	}
	heat := func() {
		for i := range 200 {
			call(t, addrs[i%2], "STRLEN sku")
		}
	}
	until(t, "a proposal", func() bool {
		heat()
		return strings.Contains(cli(0, "hotkeys"), "ringcache hotkeys approve 'sku'")
	})
	cli(0, "hotkeys", "approve", "sku")
	contains(t, cli(0, "hotkeys", "log"), "proposed", "none -> 1", "rule-set")
	var trial string
	until(t, "a trial on a second with reads", func() bool {
		heat()
		trial = cli(0, "hotkeys", "rule", "try", "s*", "never", "reads=5")
		return strings.Contains(trial, "sku")
	})
	contains(t, trial, "ignored")
	contains(t, cli(0, "bigkeys", "--count", "1"), "sku", bytesText(2048))
}
