//go:build !linux

package main

import (
	"errors"
	"time"
)

var errNeedsLinux = errors.New("the sweep reads the CPU clocks of other processes, which needs Linux")

func cpuTime(int) (time.Duration, error) { return 0, errNeedsLinux }
