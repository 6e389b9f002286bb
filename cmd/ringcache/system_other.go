//go:build !unix

package main

import (
	"io/fs"
	"syscall"
)

// createWith is never called here, since package config refuses unixsocketperm.
func createWith(fs.FileMode) (restore func()) { return func() {} }

func ownSession() *syscall.SysProcAttr { return nil }
