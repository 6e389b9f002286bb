//go:build !unix

package cli

import "syscall"

// Only Unix can freeze a process by a signal. Here the tests compile, and sending one of these fails.
const (
	freezeSignal = syscall.Signal(-1)
	thawSignal   = syscall.Signal(-1)
)
