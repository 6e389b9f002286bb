//go:build !unix

package introspect

import (
	"time"
)

// cpuTime is not known on this system.
func cpuTime() (user, system time.Duration) { return 0, 0 }
