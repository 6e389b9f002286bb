package cli

import (
	"bytes"
	wire "encoding/binary"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// These tests are about what people type and editors save.

// askAs sends one command as a user, and returns the text of the reply.
func askAs(t *testing.T, addr, user, password string, args ...string) string {
	t.Helper()
	c, err := respclient.Dial(t.Context(), addr, respclient.Options{Username: user, Password: password})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	v, err := c.Do(t.Context(), resp.AppendCommandStrings(nil, args...))
	if err != nil {
		t.Fatal(err)
	}
	return v.Text()
}

// saved writes text as Notepad does: with a byte order mark and CRLF, in UTF-8 or UTF-16.
func saved(t *testing.T, text string, wide bool) string {
	text = "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n")
	content := []byte(text)
	if wide {
		content, _ = wire.Append(nil, wire.LittleEndian, utf16.Encode([]rune(text)))
	}
	name := filepath.Join(t.TempDir(), "saved")
	if err := os.WriteFile(name, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestFilesWithAByteOrderMarkWereRefused(t *testing.T) {
	a := newAuthority(t)
	cert, key := a.issue("client", false)
	for _, wide := range []bool{false, true} {
		again := func(name string) string {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			return saved(t, string(text), wide)
		}
		access := accessFlags{tls: true, tlsCA: again(cert), tlsCert: again(cert), tlsKey: again(key)}
		if _, err := access.dialer(); err != nil {
			t.Error(err)
		}
		addr := devAddr(freePorts(t, 1))
		start(t, command(t, nil, "serve", "--addr", addr, "--max-memory", "16mb", "--aclfile", saved(t, "# ours\nuser li on >pw +@all\n", wide)))
		contains(t, askAs(t, addr, "li", "pw", "ACL", "LOAD"), "OK")
	}
}

func TestNodeAndCommandsReadAPasswordAlike(t *testing.T) {
	for given, accepted := range map[string][]string{"pw\n": {"pw"}, "pw\r\n": {"pw"}, "pw ": {"pw ", "pw"}} {
		addr, env := devAddr(freePorts(t, 1)), []string{"RINGCACHE_PASSWORD=" + given}
		start(t, command(t, env, "serve", "--addr", addr, "--max-memory", "16mb"))
		runTo(t, exitOK, command(t, env, "cluster", "pins", "--addr", addr))
		runTo(t, exitOK, command(t, nil, "cluster", "pins", "--addr", addr, "--password", given))
		for _, password := range accepted {
			contains(t, askAs(t, addr, "", password, "PING"), "PONG")
		}
	}
}

func TestErrorsRepeatedAMisplacedPassword(t *testing.T) {
	file := func(text string) string { return saved(t, text, false) }
	for _, args := range [][]string{
		{"serve", "--users", "li on hunter2 ~*"},
		{"serve", "--users", "li on >my hunter2"},
		{"serve", "--users", "li on >my;hunter2 x"},
		{"serve", "--users", "li on <hunter2"},
		{"serve", "--users", "li on (>hunter2 +get)"},
		{"serve", "--users", "li", "hunter2"},
		{"serve", "--addr", "127.0.0.1:0", "--max-memory", "16mb", "--aclfile", file("user li on hunter2\n")},
		{"serve", "--config", file("users:\n  - li on >a;hunter2\n")},
		{"serve", "--config", file("addr: 127.0.0.1:0\npassword:hunter2\n")},
		{"serve", "--config", file("password: *hunter2\n")},
		{"serve", "--seeds", "hunter2@127.0.0.1:1"},
		{"proxy", "--upstream", "127.0.0.1:1", "--old", "redis://:hunter2,x@127.0.0.1:2"},
		{"proxy", "--upstream", "127.0.0.1:1", "--old", "li:hunter2@127.0.0.1:2"},
		{"proxy", "--upstream", "127.0.0.1:1,password=hunter2"},
		{"proxy", "--upstream", "127.0.0.1:1 hunter2"},
		{"cluster", "status", "--addr", "redis://127.0.0.1:1?password=hunter2"},
		{"cluster", "status", "--addr", "hunter2@127.0.0.1:1"},
		{"cluster", "status", "-password=hunter2"},
		{"cluster", "status", "--password", "my", "hunter2"},
	} {
		if _, stderr := runTo(t, exitUsage, command(t, nil, args...)); strings.Contains(stderr, "hunter2") {
			t.Errorf("%q: %s", args, stderr)
		}
	}
}

func TestTypedTextReachedTheTerminal(t *testing.T) {
	const name = "li\x1b[31m\u009b\u202e"
	addr := devAddr(freePorts(t, 1))
	start(t, command(t, nil, "serve", "--addr", addr, "--max-memory", "16mb"))
	askAs(t, addr, "", "", "ACL", "SETUSER", name, "on", ">pw", "~*", "+@all")
	askAs(t, addr, name, "pw", "RING", "HOT", "PIN", "k")
	askAs(t, addr, name, "pw", "EVAL", "return redis.error_reply(ARGV[1])", "0", name+":\xff and so on")
	log, _ := runTo(t, exitOK, command(t, nil, "hotkeys", "log", "--addr", addr))
	for what, text := range map[string]string{
		"hotkeys log":     log,
		"CLIENT INFO":     askAs(t, addr, name, "pw", "CLIENT", "INFO"),
		"INFO errorstats": askAs(t, addr, "", "", "INFO", "errorstats"),
	} {
		text = strings.ReplaceAll(text, "\r\n", "\n")
		if harmless(text) != text || !strings.Contains(text, `li\x1b[31m`) {
			t.Errorf("%s: %q", what, text)
		}
	}
	_, stderr := runTo(t, exitUsage, command(t, nil, "config", "check", name))
	contains(t, stderr, `li\u001b[31m\u009b\u202e`)
}

func TestTextOnlyKeepsTheMeaningOfJSON(t *testing.T) {
	const text = "缓存\t\n\r\x1b\x7f\u009b\u202e"
	var out bytes.Buffer
	var back string
	if err := json.NewEncoder(textOnly{w: &out}).Encode(text); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(out.Bytes(), &back); err != nil || back != text || strings.ContainsAny(out.String(), "\r\x1b\x7f\u009b\u202e") {
		t.Errorf("%q gives %q, %v", &out, back, err)
	}
}
