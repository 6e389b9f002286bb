package config

import (
	"bufio"
	"bytes"
	"errors"
	"io/fs"
	"os"
	"strconv"
	"strings"
)

// Memory is what this process may use at most, and who says so.
type Memory struct {
	Bytes int64
	Of    string // "machine", "cgroup v1" or "cgroup v2"
}

// MachineMemory returns the memory of the machine, or of the process's cgroup
// (v1 or v2, the tightest of its ancestors) where that is less. It reads
// /proc and /sys, so it knows Linux only; elsewhere it is an error.
func MachineMemory() (Memory, error) { return memoryFrom(os.DirFS("/")) }

// memoryFrom is MachineMemory over any root, for tests.
func memoryFrom(root fs.FS) (Memory, error) {
	info, err := fs.ReadFile(root, "proc/meminfo")
	if err != nil {
		return Memory{}, errors.New("this system does not tell how much memory it has")
	}
	m := Memory{Of: "machine"}
	for sc := bufio.NewScanner(bytes.NewReader(info)); sc.Scan(); {
		fields := strings.Fields(sc.Text())
		if len(fields) >= 2 && fields[0] == "MemTotal:" {
			kb, err := strconv.ParseInt(fields[1], 10, 64)
			if err != nil {
				return Memory{}, errors.New("/proc/meminfo has an unreadable MemTotal")
			}
			m.Bytes = kb << 10
		}
	}
	if m.Bytes <= 0 {
		return Memory{}, errors.New("/proc/meminfo has no MemTotal")
	}
	for _, dir := range cgroups(root, "memory") {
		m.tighten(content(root, dir, "memory.limit_in_bytes"), "cgroup v1")
		m.tighten(content(root, dir, "memory.max"), "cgroup v2")
		m.tighten(content(root, dir, "memory.high"), "cgroup v2") // above it the kernel throttles
	}
	return m, nil
}

// tighten lowers m to a limit. "max" and v1's huge number both mean none.
func (m *Memory) tighten(limit, of string) {
	if n, err := strconv.ParseInt(limit, 10, 64); err == nil && n > 0 && n < m.Bytes {
		m.Bytes, m.Of = n, of
	}
}
