package config

import (
	"fmt"

	"github.com/ringcache/ringcache/internal/node/setting"
)

const (
	// memoryMargin is the most that a node's process holds beyond max-memory.
	memoryMargin = 48 << 20
	// leastAdvised is the smallest max-memory that is worth advising.
	leastAdvised = 8 << 20
	mebibyte     = 1 << 20
)

// marginWarning is for a max-memory that leaves less than memoryMargin. It says what would fit.
func marginWarning(maxMemory int64, m Memory) string {
	needed := (maxMemory + memoryMargin + mebibyte - 1) / mebibyte * mebibyte
	cure := "give the process " + setting.FormatSize(needed)
	if fits := (m.Bytes - memoryMargin) / mebibyte * mebibyte; fits >= leastAdvised {
		cure = "lower it to " + setting.FormatSize(fits) + ", or " + cure
	}

	if maxMemory > m.Bytes {
		return fmt.Sprintf("max-memory %s is above the %s that this process may use (%s): memory runs out before anything is evicted; %s",
			setting.FormatSize(maxMemory), setting.FormatSize(m.Bytes), m.Of, cure)
	}

	return fmt.Sprintf("max-memory %s is too close to the %s that this process may use (%s): it needs up to %s more, and loses all keys if it is killed; %s",
		setting.FormatSize(maxMemory), setting.FormatSize(m.Bytes), m.Of, setting.FormatSize(memoryMargin), cure)
}
