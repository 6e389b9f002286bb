package proc

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

// Usage is what processes take from their machine.
type Usage struct {
	CPU      time.Duration // since the start, in system calls and in children that have ended too
	Resident int64         // bytes
}

// Usage also works after the process has ended. While it runs, only Linux tells: elsewhere all is 0.
func (p *Process) Usage() Usage {
	select {
	case <-p.done:
		return Usage{CPU: p.cmd.ProcessState.UserTime() + p.cmd.ProcessState.SystemTime()}
	default:
	}

	// The fields are numbered as in proc(5). The second is the program's name, which may hold spaces.
	const utime, stime, cutime, cstime, rss = 14, 15, 16, 17, 24
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.PID()))
	fromThird := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	if len(fromThird) < rss {
		return Usage{}
	}

	field := func(number int) int64 {
		n, _ := strconv.ParseInt(fromThird[number-3], 10, 64)
		return n
	}

	// A tick is the whole quota of 400 ms at 25 millicores, so a throttle needs the exact time.
	const tick = 10 * time.Millisecond
	own := max(exactCPU(p.PID()), time.Duration(field(utime)+field(stime))*tick)
	children := time.Duration(field(cutime)+field(cstime)) * tick

	return Usage{CPU: own + children, Resident: field(rss) * int64(os.Getpagesize())}
}
