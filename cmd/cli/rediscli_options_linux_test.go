package cli

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

func TestRedisCLITakesAValueFromItsInput(t *testing.T) {
	h := newRedisHome(t, onSocket+"save ''")
	start(t, h.command("redis-server redis.conf"))

	const value = "two \"lines\"\r\nand a \x00\n"
	h.redisCLI(true, 0, value, "-s s -x set page")
	if got, _ := h.redisCLI(true, 0, "", "-s s strlen page"); got != fmt.Sprintln(len(value)) {
		t.Errorf("the value has %q bytes, want all %d", got, len(value))
	}
	got, _ := h.redisCLI(true, 0, "", "-s s get page")
	contains(t, got, `two "lines"`)

	_, stderr := h.redisCLI(true, 2, value, "-s s -x")
	contains(t, stderr, "needs a command")

	_, stderr = h.redisCLI(true, 1, strings.Repeat("v", maxCLILine+1), "-s s -x set page")
	contains(t, stderr, "more than 67108864 bytes")
}

func TestRedisCLIPrintsItsVersionWithoutAServer(t *testing.T) {
	h := newRedisHome(t, "")

	for _, flag := range []string{"--version", "-v"} {
		if got, _ := h.redisCLI(true, 0, "", flag); !regexp.MustCompile(`^redis-cli \d+\.\d+\.\d+ `).MatchString(got) {
			t.Errorf("%s prints %q, want Redis's name and version first", flag, got)
		}
	}
}

func TestRedisCLIFollowsRedirectsOnlyIfAsked(t *testing.T) {
	h := newRedisHome(t, "")
	const ok = "+OK\r\n"
	const value = "$5\r\nvalue\r\n"
	moved := "-MOVED 7 127.0.0.1:" + answering(t, value) + "\r\n"

	endless := moved
	for range maxCLIRedirects {
		endless = "-MOVED 7 :" + answering(t, endless) + "\r\n"
	}

	for _, c := range []struct {
		first, input, line string
		code               int
		says               string
	}{
		{moved, "", "-c get k", 0, "value"},
		{moved, "", "get k", 1, "MOVED 7"},
		{"-ASK 7 :" + answering(t, ok+value) + "\r\n", "", "-c get k", 0, "value"},
		{ok + "-MOVED 7 :" + answering(t, ok+value) + "\r\n", "", "-c -a secret get k", 0, "value"},
		{ok + moved, "multi\nget k\n", "-c", 1, "MOVED 7"},
		{ok + ok + moved, "multi\ndiscard\nget k\n", "-c", 0, "value"},
		{endless, "", "-c get k", 1, "16 redirects"},
		{moved, "", "-c -s s get k", 2, "Unix socket"},
	} {
		t.Log(c.line, c.input)

		stdout, stderr := h.redisCLI(false, c.code, c.input, "-p "+answering(t, c.first)+" "+c.line)
		contains(t, stdout+stderr, c.says)
	}
}
