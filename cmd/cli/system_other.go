//go:build !unix

package cli

import (
	"io/fs"
	"os"
	"syscall"
)

// createWith is never called here, since package config refuses unixsocketperm.
func createWith(fs.FileMode) (restore func()) { return func() {} }

func ownSession() *syscall.SysProcAttr { return nil }

func lockedByOther(*os.File) bool { return false }

func deviceAndInode(*os.File) string { return "" }
