//go:build unix

package main

import (
	"io/fs"
	"syscall"
)

// createWith gives new sockets these permissions, until restore is called. It affects the whole process.
func createWith(perm fs.FileMode) (restore func()) {
	before := syscall.Umask(int(fs.ModePerm &^ perm))
	return func() { syscall.Umask(before) }
}

// ownSession frees a child from the terminal.
func ownSession() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }
