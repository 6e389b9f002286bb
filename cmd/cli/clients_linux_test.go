package cli

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"
)

// largeGet asks a node of filledNode for largeBytes.
var largeGet = "MGET" + strings.Repeat(" large", 120)

const largeBytes = 120 * 100_000

func plainNode(t *testing.T, flags ...string) (*process, string) {
	t.Helper()
	addr := devAddr(freePorts(t, 1))
	return start(t, command(t, nil, append([]string{"serve", "--addr", addr, "--max-memory", "32mb"}, flags...)...)), addr
}

// sendOnly sends inline commands on a new connection and reads nothing.
func sendOnly(t *testing.T, addr, commands string) net.Conn {
	t.Helper()
	conn, err := net.DialTimeout("tcp", addr, callLimit)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(callLimit))
	if _, err := io.WriteString(conn, commands+"\r\n"); err != nil {
		t.Fatal(err)
	}
	return conn
}

// readThrough returns the lines up to the first that has the text.
func readThrough(t *testing.T, r *bufio.Reader, text string) string {
	t.Helper()
	for all := ""; ; {
		line, err := r.ReadString('\n')
		all += line
		if err != nil {
			t.Fatalf("no %q in %.500q: %v", text, all, err)
		}
		if strings.Contains(line, text) {
			return all
		}
	}
}

// filledNode starts a node that has 26 of its 32 MB in use.
func filledNode(t *testing.T, flags ...string) (addr string) {
	t.Helper()
	if testing.Short() {
		t.Skip("short")
	}
	t.Parallel()
	_, addr = plainNode(t, append(flags, "--buffer-limit", "256mb")...)
	var fill strings.Builder
	for i := range 260 {
		fmt.Fprintf(&fill, "SETRANGE k%d 99999 x\r\n", i)
	}
	readThrough(t, bufio.NewReader(sendOnly(t, addr, fill.String()+"SETRANGE large 99999 x\r\nPING")), "PONG")
	holdsFor(t, addr, 5, "DBSIZE", ":261") // the node measures its memory ten times a second
	return addr
}

// holdsFor checks an answer for some tenths of a second.
func holdsFor(t *testing.T, addr string, tenths int, command, want string) {
	t.Helper()
	for tick := time.Tick(100 * time.Millisecond); tenths > 0; tenths-- {
		<-tick
		if call(t, addr, command) != want {
			t.Fatalf("%s answers %s, want %s", command, call(t, addr, command), want)
		}
	}
}

func awaitAnswer(t *testing.T, addr, command, prefix string) {
	t.Helper()
	until := time.Now().Add(callLimit)
	for tick := time.Tick(50 * time.Millisecond); !strings.HasPrefix(call(t, addr, command), prefix); {
		if (<-tick).After(until) {
			t.Fatalf("%s answers %s, want %s", command, call(t, addr, command), prefix)
		}
	}
}

func TestBurstOfUnreadRepliesEvictsNothing(t *testing.T) {
	addr := filledNode(t)
	for range 8 {
		sendOnly(t, addr, largeGet)
	}
	holdsFor(t, addr, 30, "DBSIZE", ":261")
}

// Left alone, the runtime would collect it after two minutes.
func TestMemoryOfClientsThatLeftIsBackAtOnce(t *testing.T) {
	addr := filledNode(t)
	contains(t, call(t, addr, "CONFIG SET maxmemory-policy noeviction"), "+OK")
	part := "$250000\r\n" + strings.Repeat("v", 250_000) + "\r\n"
	var clients []net.Conn
	for range 4 {
		clients = append(clients, sendOnly(t, addr, "*99\r\n$4\r\nMSET\r\n"+strings.Repeat(part, 48)+"$1"))
	}
	const write = "COPY large {large}2 REPLACE"
	awaitAnswer(t, addr, write, "-OOM")
	for _, c := range clients {
		c.Close()
	}
	awaitAnswer(t, addr, write, ":1")
}

func TestSlowReaderIsKeptAndOvertaken(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"auto", "std"} {
		t.Run(kind, func(t *testing.T) {
			addr := filledNode(t, "--io", kind)
			const sip = 10_000
			slow, left := sendOnly(t, addr, largeGet), int64(largeBytes)
			read := func(n int64) {
				if _, err := io.CopyN(io.Discard, slow, n); err != nil {
					t.Fatalf("the slow client: %v", err)
				}
				left -= n
			}
			read(sip)
			fast, done := sendOnly(t, addr, largeGet), make(chan error, 1)
			go func() { // ends at the deadline of the connection
				_, err := io.CopyN(io.Discard, fast, largeBytes)
				done <- err
			}()
			for tick := time.Tick(100 * time.Millisecond); len(done) == 0; <-tick {
				read(sip)
			}
			if err := <-done; err != nil {
				t.Errorf("the fast client: %v", err)
			}
			read(left)
		})
	}
}

func TestSIGTERMDuringRunawayScripts(t *testing.T) {
	t.Parallel()
	p, addr := plainNode(t)
	for i, source := range []string{
		"while true do end",
		"local t = {'x'} for i = 1, 40 do t = {t, t} end return t",
		"redis.call('incr', KEYS[1]) string.find(('a'):rep(1000), ('.-'):rep(20) .. 'b')",
	} {
		conn := sendOnly(t, addr, "PING\r\n"+strings.Repeat(fmt.Sprintf("EVAL %q 1 k%d\r\n", source, i), 200))
		readThrough(t, bufio.NewReader(conn), "PONG")
	}
	defer time.AfterFunc(callLimit, func() { _ = p.cmd.Process.Kill() }).Stop()
	p.stop(t, syscall.SIGTERM)
}

func TestTransactionOfRunawayScriptsEnds(t *testing.T) {
	if testing.Short() {
		t.Skip("short")
	}
	t.Parallel()
	_, addr := plainNode(t)
	conn := sendOnly(t, addr, "MULTI\r\n"+strings.Repeat("EVAL \"while true do type(1) end\" 1 k\r\n", 1000)+"EXEC")
	_ = conn.SetDeadline(time.Now().Add(20 * callLimit)) // the limit is processor time, of which a busy machine gives little
	readThrough(t, bufio.NewReader(conn), "the script was not run")
}

func TestACLCheckOfAScriptLeavesNoTrace(t *testing.T) {
	_, addr := plainNode(t)
	contains(t, call(t, addr, "ACL SETUSER a on nopass +@all -del ~*"), "+OK")
	monitor := bufio.NewReader(sendOnly(t, addr, "MONITOR"))
	readThrough(t, monitor, "+OK")
	const source = "local may = redis.acl_check_cmd return {may('del', 'k'), may('object', 'freq', 'k')}"
	user := sendOnly(t, addr, fmt.Sprintf("AUTH a x\r\nEVAL %q 0\r\nACL LOG\r\nPING", source))
	contains(t, readThrough(t, bufio.NewReader(user), "PONG"), "*2\r\n$-1\r\n:1\r\n*0\r\n")
	if shown := readThrough(t, monitor, "PING"); strings.Contains(shown, "lua]") {
		t.Errorf("MONITOR shows %s", shown)
	}
}
