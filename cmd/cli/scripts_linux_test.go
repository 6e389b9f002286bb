package cli

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"
	"time"
)

// pause stops a process for a time, as a CPU limit or a debugger does.
func (p *process) pause(t *testing.T, d time.Duration) {
	t.Helper()
	if err := p.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Error(err)
	}
	<-time.After(d)
	if err := p.cmd.Process.Signal(syscall.SIGCONT); err != nil {
		t.Error(err)
	}
}

// inBothModes runs a test on a cluster node and on a single node, with two keys that one script may use.
func inBothModes(t *testing.T, test func(t *testing.T, p *process, addr, a, b string)) {
	if testing.Short() {
		t.Skip("short")
	}
	t.Parallel()
	t.Run("cluster", func(t *testing.T) {
		t.Parallel()
		p, addr := plainNode(t)
		test(t, p, addr, "{k}a", "{k}b")
	})
	t.Run("single", func(t *testing.T) {
		t.Parallel()
		p, addr := plainNode(t, "--single")
		test(t, p, addr, "a", "b")
	})
}

// incrementBoth is a short script that spends most of its time between its two writes.
const incrementBoth = "redis.call('incr', KEYS[1]) for i = 1, 1e5 do end return redis.call('incr', KEYS[2])"

func TestPausesCutNoScriptInHalf(t *testing.T) {
	inBothModes(t, func(t *testing.T, p *process, addr, a, b string) {
		conn := sendOnly(t, addr, "PING")
		r := bufio.NewReader(conn)
		readThrough(t, r, "PONG")
		const pauses, batch = 10, 20
		for round := range pauses {
			_, _ = io.WriteString(conn, strings.Repeat(fmt.Sprintf("EVAL %q 2 %s %s\r\n", incrementBoth, a, b), batch))
			<-time.After(2 * time.Millisecond)
			p.pause(t, 300*time.Millisecond)
			for i := range batch {
				if got, want := readThrough(t, r, "\n"), fmt.Sprintf(":%d\r\n", round*batch+i+1); got != want {
					t.Fatalf("got %q, want %q", got, want)
				}
			}
		}
		if got := bulk(t, addr, "GET "+a); got != fmt.Sprint(pauses*batch) {
			t.Errorf("the first key is %s", got)
		}
	})
}

func TestPauseCutsNoTransactionInHalf(t *testing.T) {
	inBothModes(t, func(t *testing.T, p *process, addr, a, b string) {
		const scripts = 200
		conn := sendOnly(t, addr, "MULTI\r\n"+strings.Repeat(fmt.Sprintf("EVAL %q 2 %s %s\r\n", incrementBoth, a, b), scripts-1)+
			fmt.Sprintf("EVAL %q 0", "return 'the last'"))
		r := bufio.NewReader(conn)
		for range scripts {
			readThrough(t, r, "QUEUED")
		}
		_, _ = io.WriteString(conn, "EXEC\r\nPING\r\n")
		<-time.After(10 * time.Millisecond)
		p.pause(t, 5500*time.Millisecond)
		if got := readThrough(t, r, "PONG"); strings.Contains(got, "ERR") || !strings.Contains(got, "the last") {
			t.Errorf("EXEC answers ...%q", got[max(len(got)-200, 0):])
		}
	})
}

func TestNoClientHearsOfAnEndedScript(t *testing.T) {
	inBothModes(t, func(t *testing.T, _ *process, addr, a, b string) {
		contains(t, call(t, addr, "SET "+a+" 1")+call(t, addr, "CONFIG SET notify-keyspace-events KA"), "+OK+OK")
		listener := bufio.NewReader(sendOnly(t, addr, "HELLO 3\r\nCLIENT TRACKING ON BCAST\r\nPSUBSCRIBE *"))
		readThrough(t, listener, "psubscribe")
		watcher := sendOnly(t, addr, "WATCH "+a)
		watched := bufio.NewReader(watcher)
		readThrough(t, watched, "+OK")

		const runaway = "redis.call('publish', 'news', 'half') redis.call('set', KEYS[2], 1) while true do redis.call('incr', KEYS[1]) end"
		reply := call(t, addr, fmt.Sprintf("EVAL %q 2 %s %s", runaway, a, b))
		if !strings.HasPrefix(reply, "-ERR the script was ended: it ran for more than 250 ms") || strings.Contains(reply, "undone") {
			t.Error(reply)
		}
		_, _ = io.WriteString(watcher, "MULTI\r\nMGET "+a+" "+b+"\r\nEXEC\r\nPING\r\n")
		contains(t, readThrough(t, watched, "PONG"), "*1\r\n*2\r\n$1\r\n1\r\n$-1\r\n")
		contains(t, call(t, addr, fmt.Sprintf("EVAL %q 0", "return redis.call('publish', 'end', 'whole')")), ":1")
		if heard := readThrough(t, listener, "whole"); strings.Count(heard, ">") != 1 {
			t.Errorf("a subscriber has heard %.300q", heard)
		}
	})
}
