//go:build !linux

package proc

import (
	"syscall"
	"time"
)

func dieWithParent() *syscall.SysProcAttr { return nil }

func exactCPU(int) time.Duration { return 0 }
