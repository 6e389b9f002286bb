package config

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/setting"
)

// Memory is the most that this process may use.
type Memory = setting.Memory

// MachineMemory returns the memory of the machine, or of the process's cgroup
// (v1 or v2, the tightest of its ancestors) where that is less. It reads
// /proc and /sys, so it knows Linux only; elsewhere it is an error.
func MachineMemory() (Memory, error) { return memoryFrom(os.DirFS("/")) }

func memoryFrom(root fs.FS) (Memory, error) {
	var kb int64
	_, total, _ := strings.Cut(content(root, "proc", "meminfo"), "MemTotal:")
	if _, err := fmt.Sscan(total, &kb); err != nil || kb <= 0 {
		return Memory{}, errors.New("this system does not report its memory in /proc/meminfo")
	}
	m := Memory{Bytes: kb << 10, Of: "machine"}
	lower := func(limit, of string) { // "max" and v1's huge number both mean no limit
		if n, err := strconv.ParseInt(limit, 10, 64); err == nil && n > 0 && n < m.Bytes {
			m.Bytes, m.Of = n, of
		}
	}
	for _, dir := range cgroups(root, "memory") {
		lower(content(root, dir, "memory.limit_in_bytes"), "cgroup v1")
		lower(content(root, dir, "memory.max"), "cgroup v2")
		lower(content(root, dir, "memory.high"), "cgroup v2") // above it the kernel throttles
	}
	return m, nil
}

// cgroups lists the directories of the process's groups for a controller, v1 and
// v2, and of their ancestors. In a container a group's path often does not exist
// below the mount, which then shows the container's own group.
func cgroups(root fs.FS, controller string) (dirs []string) {
	for line := range strings.Lines(content(root, "proc/self", "cgroup")) {
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3) // ID:controllers:path
		mount := "sys/fs/cgroup"
		switch {
		case len(parts) != 3:
			continue
		case strings.Contains(","+parts[1]+",", ","+controller+","):
			mount += "/" + controller
		case parts[1] != "":
			continue
		}
		for dir := path.Clean("/" + parts[2]); dir != "/"; dir = path.Dir(dir) {
			dirs = append(dirs, mount+dir)
		}
		dirs = append(dirs, mount)
	}
	return dirs
}

// content is the text of a file; "" if there is none.
func content(root fs.FS, dir, name string) string {
	text, _ := fs.ReadFile(root, path.Join(dir, name))
	return strings.TrimSpace(string(text))
}

// CPULimit returns how many processors the process's cgroups allow at the moment,
// rounded up; math.MaxInt without a limit.
func CPULimit() int { return cpuLimitFrom(os.DirFS("/")) }

func cpuLimitFrom(root fs.FS) int {
	limit := math.MaxInt
	for _, dir := range cgroups(root, "cpu") {
		text := content(root, dir, "cpu.max")
		if text == "" {
			text = content(root, dir, "cpu.cfs_quota_us") + " " + content(root, dir, "cpu.cfs_period_us")
		}
		var quota, period int
		if _, err := fmt.Sscan(text, &quota, &period); err == nil && quota > 0 && period > 0 {
			limit = min(limit, (quota+period-1)/period)
		}
	}
	return limit
}
