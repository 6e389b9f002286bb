package config

import (
	"errors"
	"io/fs"
	"math"
	"os"
	"strconv"

	"github.com/ringcache/ringcache/internal/node/selfcheck"
	"github.com/ringcache/ringcache/internal/node/setting"
)

// Memory is the most that this process may use.
type Memory = setting.Memory

// MachineMemory returns the memory of the machine, or of the process's cgroup
// (v1 or v2, the tightest of its ancestors) where that is less.
func MachineMemory() (Memory, error) { return memoryFrom(os.DirFS("/")) }

func memoryFrom(root fs.FS) (Memory, error) {
	m := Memory{Bytes: selfcheck.TotalMemory(root), Of: "machine"}
	if m.Bytes == 0 {
		return Memory{}, errors.New("this system does not report its memory")
	}
	lower := func(limit, of string) { // "max" and v1's huge number both mean no limit
		if n, err := strconv.ParseInt(limit, 10, 64); err == nil && n > 0 && n < m.Bytes {
			m.Bytes, m.Of = n, of
		}
	}
	for _, dir := range selfcheck.Cgroups(root, "memory") {
		lower(selfcheck.Content(root, dir, "memory.limit_in_bytes"), "cgroup v1")
		lower(selfcheck.Content(root, dir, "memory.max"), "cgroup v2")
		lower(selfcheck.Content(root, dir, "memory.high"), "cgroup v2") // above it the kernel throttles
	}
	return m, nil
}

// CPULimit returns how many processors the process's cgroups allow at the moment,
// rounded up; math.MaxInt without a limit.
func CPULimit() int { return cpuLimitFrom(os.DirFS("/")) }

func cpuLimitFrom(root fs.FS) int {
	if cores := selfcheck.CPUQuota(root); cores > 0 {
		return int(math.Ceil(cores))
	}
	return math.MaxInt
}
