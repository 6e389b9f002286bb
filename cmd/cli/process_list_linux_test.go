package cli

import (
	"bufio"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestSecretsAreFoundInEveryKindOfCommandLine(t *testing.T) {
	for line, want := range map[string]string{
		"serve --password a --cluster-secret=b --link-secret c --password-file f": "a b c",
		"proxy --upstream-password a --old-password=b --users c":                  "a b c",
		"top --user li --password a":                                              "a",
		"import copy --from-password a --proxy-password b --from-user li":         "a b",
		"top --addr redis://li:a@cache:6379 --tls-key key.pem":                    "a",
		"serve --password": "",
	} {
		if got := secretsAmong(strings.Fields(line), false); !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: the secrets are %q, want %q", line, got, want)
		}
	}
}

func TestSecretsOfNodeAndProxyLeaveTheProcessListAlsoAfterARestartInPlace(t *testing.T) {
	base := freePorts(t, 2)
	node := start(t, command(t, nil, "serve", "--addr", devAddr(base), "--max-memory", "16mb", "--data-dir", t.TempDir(),
		"--password", "hunter1", "--cluster-secret=hunter2-and-long-enough"))
	proxy := start(t, command(t, nil, "proxy", "--addr", devAddr(base+1), "--upstream", devAddr(base),
		"--upstream-password", "hunter1", "--password=hunter3"))

	runTo(t, exitOK, command(t, nil, "cluster", "restart", "--addr", devAddr(base), "--password", "hunter1"))
	runTo(t, exitOK, command(t, nil, "cluster", "status", "--addr", devAddr(base), "--password", "hunter1"))

	for _, pid := range []int{node.cmd.Process.Pid, proxy.cmd.Process.Pid} {
		runTo(t, exitOK, command(t, nil, "health", "--pid", fmt.Sprint(pid)))

		shown, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
		if (err != nil) || strings.Contains(string(shown), "hunter") || !strings.Contains(string(shown), devAddr(base)) {
			t.Errorf("the process list shows %q (%v), want the addresses and no secret", shown, err)
		}
	}
}

func TestRedisCLIHidesItsPasswordAndStillLogsIn(t *testing.T) {
	addr := devAddr(freePorts(t, 1))
	start(t, command(t, nil, "serve", "--addr", addr, "--max-memory", "16mb", "--password", "hunter1"))

	for _, login := range []string{"-a hunter1", "-ahunter1", "-ca hunter1", "--pass hunter1", "--pass=hunter1"} {
		cli := command(t, nil, strings.Fields("redis-cli -e -u redis://"+addr+" "+login+" subscribe -a channel")...)
		cli.Stdout = nil
		replies, err := cli.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := cli.Start(); err != nil {
			t.Fatal(err)
		}

		reply, _ := bufio.NewReader(replies).ReadString('\n')
		shown, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", cli.Process.Pid))
		_ = cli.Process.Kill()
		_ = cli.Wait() // it says that it was killed

		if reply != "subscribe\n" {
			t.Errorf("%s: the reply is %q, want that of a user who has logged in", login, reply)
		}
		if (err != nil) || strings.Contains(string(shown), "hunter") || !strings.Contains(string(shown), "channel") {
			t.Errorf("%s: the process list shows %q (%v), want the command and no password", login, shown, err)
		}
	}
}
