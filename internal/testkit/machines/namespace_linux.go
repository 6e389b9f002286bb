package machines

import (
	"context"
	"os"
	"os/exec"
	"runtime"

	"golang.org/x/sys/unix"
)

// Isolate makes sure that this process may call NewNetwork. Unless its network namespace is empty, it runs the program
// again in one that is, in the place of this process. So it must precede all that a program should do only once.
func Isolate(ctx context.Context) error {
	if isIsolated() {
		return nil
	}

	self, err := os.Executable()
	if err != nil {
		return err
	}

	// Debian keeps ip and tc out of a user's PATH.
	if err := os.Setenv("PATH", os.Getenv("PATH")+":/usr/sbin:/sbin"); err != nil {
		return err
	}

	spec, err := Isolated(ctx, self, os.Args[1:]...)
	if err != nil {
		return err
	}

	program, err := exec.LookPath(spec.Binary)
	if err != nil {
		return err
	}

	return unix.Exec(program, append([]string{spec.Binary}, spec.Args...), os.Environ())
}

// within calls do on a thread that is in the network namespace at a path.
func within(path string, do func() error) error {
	space, err := os.Open(path)
	if err != nil {
		return err
	}
	defer space.Close()

	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer home.Close()

	runtime.LockOSThread()
	if err := unix.Setns(int(space.Fd()), unix.CLONE_NEWNET); err != nil {
		runtime.UnlockOSThread()
		return err
	}

	failure := do()

	// A thread that cannot return stays locked, so that no other goroutine gets it.
	if err := unix.Setns(int(home.Fd()), unix.CLONE_NEWNET); err != nil {
		return err
	}
	runtime.UnlockOSThread()

	return failure
}
