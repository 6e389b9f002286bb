package cli

import (
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/ringcache/ringcache/internal/testkit/certtest"
)

// redisCLI runs that program, with an input, as in the tag -redis or as anywhere else.
func (h redisHome) redisCLI(inImage bool, code int, input, line string) (stdout, stderr string) {
	h.t.Helper()

	cmd := h.command("redis-cli " + line)
	cmd.Env = append(cmd.Env, "AS_REDIS_IMAGE="+yes(inImage, "1"))
	cmd.Stdin = strings.NewReader(input)
	return runTo(h.t, code, cmd)
}

// answering is a server that writes the same to every connection, and leaves it open.
func answering(t *testing.T, text string) (port string) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })

	go func() { // ends with the listener
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}

			fmt.Fprint(conn, text)
			_, _ = io.Copy(io.Discard, conn) // until the client has gone
			conn.Close()
		}
	}()

	return strconv.Itoa(ln.Addr().(*net.TCPAddr).Port)
}

func TestChecksThatPassWithRedisFailedInTheImage(t *testing.T) {
	h := newRedisHome(t, onSocket+"save ''")
	start(t, h.command("redis-server redis.conf"))
	start(t, h.command("redis-server redis.conf --unixsocket locked --requirepass secret"))

	// Outside the image, the exit codes are the released ones.
	for _, c := range []struct {
		line                     string
		image, elsewhere, strict int
		says                     string
	}{
		{"-s s ping", 0, 0, 0, "PONG"},
		{"-s s ping | grep PONG", 0, 1, 1, "ERR wrong number"},
		{"-s s -a unneeded ping", 0, 1, 1, "AUTH failed"},
		{"-s s -n 9999999 flushdb", 0, 1, 1, "DB index"},
		{"-s locked -a secret ping", 0, 0, 0, "PONG"},
		{"-s locked ping", 0, 0, 1, "NOAUTH"},
		{"-s locked -n 1 ping", 0, 0, 1, "NOAUTH"},
		{"-s locked -a $REDIS_PASSWORD ping", 0, 1, 1, "WRONGPASS"},
		{"-s locked --scan", 1, 1, 1, "NOAUTH"},
		{"-s missing ping", 1, 1, 1, "missing: no connection"},
		{"-s missing shutdown", 1, 1, 1, "no connection"},
		{"-p " + answering(t, "-LOADING the keys\r\n") + " ping", 1, 1, 1, "LOADING"},
		{"-p " + answering(t, "") + " -t 0.05 ping", 1, 1, 1, ": no "}, // answer, or connection on a busy machine
		{"-p " + answering(t, "HTTP/1.1 400\r\n") + " ping", 1, 1, 1, "127.0.0.1:"},
		{"-s s -t -1 ping", 2, 2, 2, "0 for no limit"},
		{"-s s --scan ping", 2, 2, 2, "--pattern"},
	} {
		t.Log(c.line)

		stdout, stderr := h.redisCLI(true, c.image, "", c.line)
		contains(t, stdout+stderr, c.says)

		h.redisCLI(false, c.elsewhere, "", c.line)
		h.redisCLI(true, c.strict, "", "-e "+c.line)
	}
}

func TestRedisCLIRefusedPipedCommandsAndScan(t *testing.T) {
	h := newRedisHome(t, onSocket+"save ''\nrequirepass secret")
	start(t, h.command("redis-server redis.conf"))

	large := strings.Repeat("x", 300_000)
	for _, c := range []struct {
		flags, input string
		code         int
		want         string
	}{
		{"", "", 0, ""},
		{"-n 2", "auth secret\r\n\nmulti\nset 'a b' \"1\\x32\"\nincr 'a b'\nexec\nquit\nflushall", 0, "OK\nOK\nQUEUED\nQUEUED\nOK\n13\n"},
		{"-a secret", "exists 'a b'\nselect 2\nget 'a b'", 0, "0\nOK\n13\n"},
		{"-a secret", "set large " + large + "\nget large\nping", 0, "OK\n" + large + "\nPONG\n"},
		{"-a secret", "incr large\necho more", 0, "ERR value is not an integer or out of range\nmore\n"},
		{"-a secret -e", "incr large\necho more", 1, ""},
		{"-a secret", "ping\necho 'open\nping", 1, "PONG\n"},
	} {
		if got, _ := h.redisCLI(true, c.code, c.input, "-s s "+c.flags); got != c.want {
			t.Errorf("%.80q: %.80q, want %.80q", c.input, got, c.want)
		}
	}

	const keys = 100
	var input strings.Builder
	for i := range keys {
		fmt.Fprintf(&input, "mset user:%d 1 page:%[1]d 1\n", i)
	}
	h.redisCLI(true, exitOK, input.String(), "-s s -a secret")

	listed, _ := h.redisCLI(true, exitOK, "", "-s s -a secret --scan --pattern user:* --count 7")
	if (strings.Count(listed, "user:") != keys) || (strings.Count(listed, "\n") != keys) {
		t.Errorf("want %d keys, got %q", keys, listed)
	}
}

func TestRedisCLIShutdownReportedAFailure(t *testing.T) {
	h := newRedisHome(t, onSocket+"requirepass secret")
	p := start(t, h.command("redis-server redis.conf"))
	h.redisCLI(false, exitFailed, "", "-s s -a secret shutdown nonsense")

	if stdout, stderr := h.redisCLI(false, exitOK, "", "-s s -a secret shutdown"); stdout+stderr != "" {
		t.Errorf("it has printed %q", stdout+stderr)
	}

	<-p.rest
	if err := p.cmd.Wait(); err != nil {
		t.Error(err)
	}
}

func TestRedisCLIMonitorEndedAtOnce(t *testing.T) {
	h := newRedisHome(t, onSocket+"save ''")
	start(t, h.command("redis-server redis.conf"))

	for listen, send := range map[string]string{"monitor": "set key heard", "subscribe news": "publish news heard"} {
		var out written
		listener := h.command("redis-cli -s s " + listen)
		listener.Stdout = &out
		if err := listener.Start(); err != nil {
			t.Fatal(err)
		}

		until(t, listen+" shows a message", func() bool {
			h.ask(send)
			return strings.Contains(out.String(), "heard")
		})
		interrupt(t, listener)
	}
}

func TestRedisCLILackedTLS(t *testing.T) {
	files := certtest.NewAuthority(t).Files("node")
	stranger := certtest.NewAuthority(t).Files("stranger")
	port := strconv.Itoa(freePorts(t, 1))

	h := newRedisHome(t, fmt.Sprintf("port 0\ntls-port %s\ntls-cert-file %s\ntls-key-file %s\ntls-ca-cert-file %s\nsave ''", port, files.Cert, files.Key, files.CA))
	start(t, h.command("redis-server redis.conf"))

	own := fmt.Sprintf("--tls --cert %s --key %s ", files.Cert, files.Key)
	for _, c := range []struct {
		flags string
		code  int
		says  string
	}{
		{own + "--cacert " + files.CA, 0, "PONG"}, // the certificate does not name 127.0.0.1
		{own + "--cacert " + stranger.CA + " --insecure", 0, "PONG"},
		{own + "--cacert " + stranger.CA, 1, "certificate"},
		{own + "--cacert " + files.CA + " --sni other", 1, "certificate"},
		{own + "--cacert redis.conf", 1, "holds no certificate"},
		{own, 1, "certificate"},
		{"--tls --cacert " + files.CA, 1, port},
		{"--tls --cert " + files.Cert, 1, "give both"},
		{"", 1, "requires TLS"},
	} {
		stdout, stderr := h.redisCLI(true, c.code, "", c.flags+" -p "+port+" ping")
		contains(t, stdout+stderr, c.says)
	}
}

func TestRedisCLIGaveNoPrompt(t *testing.T) {
	h := newRedisHome(t, onSocket+"requirepass secret")
	node := start(t, h.command("redis-server redis.conf"))

	user, program := openPTY(t)
	var screen written
	go io.Copy(&screen, user) // ends with the terminal

	cli := h.command("redis-cli -s s")
	cli.Stdin = program
	cli.Stdout = program
	cli.Stderr = program
	if err := cli.Start(); err != nil {
		t.Fatal(err)
	}

	// Each step waits for the next prompt, since a line that is typed sooner would be echoed twice.
	seen := 0
	types := func(keys, want string) {
		t.Helper()

		fmt.Fprint(user, keys)
		until(t, "the screen shows "+want, func() bool {
			text := strings.ReplaceAll(screen.String()[seen:], "\r", "")
			return strings.Contains(text, want) && strings.HasSuffix(text, "> ")
		})
		seen = len(screen.String())
	}

	types("", "s> ")
	types("get a\r", "(error) NOAUTH")
	types("auth secret\r", "OK")
	types("select 3\r", "OK\ns[3]> ")
	types("incr n\r", "(integer) 1")
	types("\x1b[A\r", "(integer) 2")
	types("set a \"\\xff\\n\"\r", "OK")
	types("mget a none\r", "1) \"\\xff\\n\"\n2) (nil)")
	types("scan 0 match n count 100000\r", "1) \"0\"\n2) 1) \"n\"")
	types("keys none\r", "(empty array)")
	types("info server\r", "# Server\nredis_version")
	types("echo 'open\r", "quotes")

	// A new connection gets the login and the database.
	node.stop(t, syscall.SIGTERM)
	types("ping\r", "not connected> ")
	start(t, h.command("redis-server redis.conf"))
	types("get n\r", "\"2\"\ns[3]> ")

	interrupt(t, cli)
	if mode, err := unix.IoctlGetTermios(int(program.Fd()), unix.TCGETS); (err != nil) || (mode.Lflag&unix.ECHO == 0) {
		t.Errorf("the terminal is left raw: %v", err)
	}
}
