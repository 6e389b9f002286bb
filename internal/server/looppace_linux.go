package server

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// A Relay's loop would fall asleep twice for each request, and waking it costs more time and CPU
// than the request does. So, while events follow each other quickly, it polls for a lone client,
// and lets the events of many clients gather.
const (
	quickWait = 150 * time.Microsecond
	// A quick wait scores one point, up to twice quickScore; a slow one loses two.
	quickScore = 8
	// pollFor is how long it polls, and relayDelayNanos how long it gathers from manyClients on.
	pollFor         = 100 * time.Microsecond
	relayDelayNanos = 60_000
	manyClients     = 16
)

func (l *loop) waitAsRelay() (events []unix.EpollEvent, err error) {
	timeout, least, began := l.timeout(), 1, l.srv.elapsed()
	switch active := l.batchDelay.active; {
	case timeout == 0 || l.score < quickScore:
	case active >= manyClients:
		least, began = min(active/3, maxBatchTarget), began+relayDelayNanos
	case active <= 1:
		for l.srv.elapsed()-began < pollFor {
			if events, err = l.poller.wait(0, 1); len(events) > 0 || err != nil {
				break
			}
			syscall.RawSyscall(unix.SYS_SCHED_YIELD, 0, 0, 0) // client or node may need this processor
		}
	}
	if len(events) == 0 && err == nil {
		events, err = l.poller.wait(timeout, least)
	}
	if l.srv.elapsed()-began < quickWait {
		l.score = min(l.score+1, 2*quickScore)
	} else {
		l.score = max(l.score-2, 0)
	}
	return events, err
}
