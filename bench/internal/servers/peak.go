package servers

import (
	"fmt"
	"os"
	"strings"
)

// PeakResident returns the most bytes of a process that were ever in memory.
func PeakResident(pid int) (int64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, fmt.Errorf("resident memory is read from /proc, which only Linux has: %w", err)
	}

	var kb int64
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	if _, err := fmt.Sscan(rest, &kb); err != nil {
		return 0, fmt.Errorf("process %d has no VmHWM: it has ended", pid)
	}
	return kb << 10, nil
}
