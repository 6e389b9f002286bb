package cli

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// notifySocket stands in for systemd. await returns the next message that has a text.
func notifySocket(t *testing.T) (variable string, await func(text string) string) {
	systemd, err := net.ListenPacket("unixgram", fmt.Sprint("@ringcache-", os.Getpid(), t.Name()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { systemd.Close() })

	return "NOTIFY_SOCKET=" + systemd.LocalAddr().String(), func(text string) string {
		t.Helper()

		message := make([]byte, 1024)
		_ = systemd.SetReadDeadline(time.Now().Add(callLimit))
		for {
			n, _, err := systemd.ReadFrom(message)
			if err != nil {
				t.Fatalf("waiting for %q: %v", text, err)
			}
			if strings.Contains(string(message[:n]), text) {
				return string(message[:n])
			}
		}
	}
}

func TestProxyNeverToldSystemdThatItServes(t *testing.T) {
	base := freePorts(t, 2)
	variable, await := notifySocket(t)

	// Nothing runs upstream, which must not keep the machine from booting.
	start(t, command(t, []string{variable}, "proxy", "--addr", devAddr(base), "--upstream", devAddr(base+1)))
	await("READY=1")
	contains(t, call(t, devAddr(base), "PING"), "PONG")
}

func TestNodeThatWaitsForItsSeedsBlockedTheNextMachine(t *testing.T) {
	base := freePorts(t, 2)
	seed := devAddr(base + 1)
	variable, await := notifySocket(t)

	waiting := command(t, []string{variable, notifyWithin + "=10ms"}, "serve", "--addr", devAddr(base), "--seeds", seed, "--max-memory", "16mb")
	if err := waiting.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = waiting.Wait() }) // the test's context kills it
	await("READY=1")
	await(seed + ": connection refused")

	start(t, command(t, nil, "serve", "--addr", seed, "--max-memory", "16mb"))
	if last := await("READY=1\n"); !strings.HasSuffix(last, "STATUS=") {
		t.Errorf("the status stays: %q", last)
	}
}

func TestWhenAStartCountsAsDone(t *testing.T) {
	const within = 15 * time.Second
	why := errors.New("a seed says\nREADY=1")

	for name, test := range map[string]struct {
		within        time.Duration
		before, after func(*startReport) // the time is over
		ready         bool
	}{
		"loads a file":          {within: within, ready: true},
		"seeds are down":        {within: within, before: func(r *startReport) { r.noteSeeds(why, false) }, ready: true},
		"is rejected":           {within: within, before: func(r *startReport) { r.noteSeeds(why, true) }},
		"has failed":            {within: within, before: (*startReport).end},
		"the unit does not ask": {before: func(r *startReport) { r.noteSeeds(why, false) }},
		"is rejected no more": {within: within, ready: true,
			before: func(r *startReport) { r.noteSeeds(why, true) },
			after:  func(r *startReport) { r.noteSeeds(why, false) }},
	} {
		synctest.Test(t, func(t *testing.T) {
			var lines []string
			r := newStartReport(test.within, func(message string) { lines = append(lines, strings.Split(message, "\n")...) })
			if test.before != nil {
				test.before(r)
			}

			r.mu.Lock() // the timer appends under it
			if slices.Contains(lines, "READY=1") {
				t.Errorf("%s: ready at once", name)
			}
			r.mu.Unlock()

			<-time.After(time.Hour)
			if test.after != nil {
				test.after(r)
			}
			r.end()
			if slices.Contains(lines, "READY=1") != test.ready {
				t.Errorf("%s: %q", name, lines)
			}
		})
	}
}

func TestJournalShowedNoWarnings(t *testing.T) {
	for _, format := range []string{"text", "json"} {
		for _, isJournal := range []bool{true, false} {
			stderr, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
			if err != nil {
				t.Fatal(err)
			}
			defer stderr.Close()

			// A script that redirects the log still has the variable of its own stream.
			t.Setenv("JOURNAL_STREAM", deviceAndInode(stderr)+yes(!isJournal, "0"))
			w := withPriorities(textOnly{w: stderr}, "ERROR")
			log := queuedLogger(w, -4, format)
			log.Debug("a")
			log.Info("b level=ERROR", "level", "ERROR")
			log.Warn("c")
			log.Error("d")
			until(t, "the records are written", func() bool { return strings.Count(readAll(t, stderr), "\n") == 4 })
			fmt.Fprintln(w, "ringcache: two faults:\n  the second")

			var got string
			for line := range strings.Lines(readAll(t, stderr)) {
				got += yes(line[0] == '<', line[:3])
			}
			if want := yes(isJournal, "<7><6><4><3><3><3>"); got != want {
				t.Errorf("%s, journal %v: %q, want %q", format, isJournal, got, want)
			}
		}
	}
}

// The units give "err" to a line without a priority, for the sake of Go's crash trace.
func TestOnlyACrashTraceLacksAPriority(t *testing.T) {
	stream, err := os.Create(filepath.Join(t.TempDir(), "journal"))
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()

	cmd := command(t, []string{"JOURNAL_STREAM=" + deviceAndInode(stream)}, "serve", "--addr", devAddr(freePorts(t, 1)), "--max-memory", "16mb")
	cmd.Stdout = stream
	cmd.Stderr = stream
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}

	until(t, "the node serves", func() bool { return strings.Contains(readAll(t, stream), servingLine) })
	interrupt(t, cmd)

	contains(t, readAll(t, stream), "<6>"+servingLine)
	for line := range strings.Lines(readAll(t, stream)) {
		if line[0] != '<' {
			t.Errorf("this would count as an error: %s", line)
		}
	}
}

func readAll(t *testing.T, f *os.File) string {
	text, err := os.ReadFile(f.Name())
	if err != nil {
		t.Fatal(err)
	}

	return string(text)
}
