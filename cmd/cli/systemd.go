package cli

import (
	"log/slog"
	"net"
	"os"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/event"
)

// This file tells a unit of Type=notify how far a start has come.

// notifyWithin names the variable by which a unit bounds its start. It has no RINGCACHE_ prefix, since an
// earlier release that inherits it in a restart in place would refuse it as unknown.
const notifyWithin = "NOTIFY_WITHIN"

// notifyReady says that the process serves, and clears what it has said before.
func notifyReady(log *slog.Logger) { notify(log, "READY=1\nSTATUS=") }

// notify sends a message of sd_notify(3). The variable stays set for the next binary.
func notify(log *slog.Logger, message string) {
	socket := os.Getenv("NOTIFY_SOCKET")
	if socket == "" {
		return
	}

	conn, err := net.Dial("unixgram", socket)
	if err == nil {
		defer conn.Close()
		_ = conn.SetWriteDeadline(time.Now().Add(time.Second)) // if this fails, so does the write
		_, err = conn.Write([]byte(message))
	}
	if err != nil {
		log.Warn("systemd was not told how the start goes", "error", err)
	}
}

// startReport is the start of a node whose ports are open. The node may need minutes for its file, or wait for
// machines that the operator sets up only when `systemctl start` has returned. So after the time in notifyWithin
// it counts as started. One that a seed rejects does not: its start must fail, or a rollout would go on.
type startReport struct {
	send  func(message string)
	timer *time.Timer // nil without notifyWithin

	// mu is held while a message is sent, which keeps them in order.
	mu       sync.Mutex
	overdue  bool
	rejected bool
	ended    bool
}

// reportStart begins the report. The caller ends it.
func reportStart(log *slog.Logger) *startReport {
	text := os.Getenv(notifyWithin)
	within, err := time.ParseDuration(text)
	if text != "" && (err != nil || within <= 0) {
		log.Warn(notifyWithin+" is ignored: give a time such as 15s", "value", text)
	}

	return newStartReport(within, func(message string) { notify(log, message) })
}

func newStartReport(within time.Duration, send func(message string)) *startReport {
	r := &startReport{send: send}
	if within <= 0 {
		return r
	}

	send("STATUS=not serving yet: loading saved entries, or joining")
	r.timer = time.AfterFunc(within, func() {
		r.mu.Lock()
		defer r.mu.Unlock()

		r.overdue = true
		r.stopWaiting()
	})

	return r
}

// noteSeeds is a node.SeedWatch.
func (r *startReport) noteSeeds(why error, rejected bool) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.timer == nil || r.ended {
		return
	}

	// Printable also keeps a seed's answer from adding lines of its own to the message.
	r.send("STATUS=not serving yet: " + event.Printable(why.Error()))
	r.rejected = rejected
	r.stopWaiting()
}

// stopWaiting lets systemd go on, if it is time. mu is held.
func (r *startReport) stopWaiting() {
	if r.overdue && !r.rejected && !r.ended {
		r.send("READY=1")
	}
}

// end is called when the node has started or has failed to. Nothing is sent afterwards.
func (r *startReport) end() {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.ended = true
	if r.timer != nil {
		r.timer.Stop()
	}
}
