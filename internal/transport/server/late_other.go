//go:build !linux

package server

import "time"

// timeInBacklog is not known here, so all sockets are in doubt that are accepted within a second of a standstill.
func timeInBacklog(a arrival) time.Duration {
	if network := a.LocalAddr().Network(); network == "tcp" || network == "unix" {
		return time.Second
	}

	return 0
}

// Only Linux tells whether probes are answered. Elsewhere DoubtSilent has to do.

func (*stdTransport) probe(bool) {}

func (*stdTransport) socketOutOfReach() bool { return false }

func (*stdTransport) inputWaits() bool { return false }
