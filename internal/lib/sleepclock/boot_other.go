//go:build !linux

package sleepclock

import "time"

// SinceBoot is 0: this system has no clock that is known to count suspensions.
func SinceBoot() time.Duration { return 0 }
