package main

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// ulimitCall is the name under which ulimit gets past the interpreter, which knows it as a builtin that it lacks.
// No program can have this name.
const ulimitCall = "\x00ulimit"

// resource is a limit, with bash's letter and unit.
type resource struct {
	letter rune
	number int
	unit   uint64
	name   string
}

var resources = []resource{
	{'c', unix.RLIMIT_CORE, 1024, "core file size (blocks)"},
	{'d', unix.RLIMIT_DATA, 1024, "data seg size (kbytes)"},
	{'f', unix.RLIMIT_FSIZE, 1024, "file size (blocks)"},
	{'l', unix.RLIMIT_MEMLOCK, 1024, "max locked memory (kbytes)"},
	{'m', unix.RLIMIT_RSS, 1024, "max memory size (kbytes)"},
	{'n', unix.RLIMIT_NOFILE, 1, "open files"},
	{'s', unix.RLIMIT_STACK, 1024, "stack size (kbytes)"},
	{'t', unix.RLIMIT_CPU, 1, "cpu time (seconds)"},
	{'u', unix.RLIMIT_NPROC, 1, "max user processes"},
	{'v', unix.RLIMIT_AS, 1024, "virtual memory (kbytes)"},
}

// limitOrder is a command line of ulimit.
type limitOrder struct {
	soft, hard bool
	limits     []namedLimit
}

// namedLimit is a resource to show, or with a value, to set.
type namedLimit struct {
	resource
	value string
}

// restoreFileLimit undoes what Go's runtime does at its start: it raises its own limit of open files, and gives
// other programs the original one. Only Exec knows that, and it puts it back before it fails for want of a path.
var restoreFileLimit = sync.OnceFunc(func() { _ = syscall.Exec("", nil, nil) })

// ulimit shows or sets limits of the shell's process, which the programs that it starts inherit.
func ulimit(args []string, out, errOut io.Writer) int {
	order, err := parseLimitOrder(args)
	if err != nil {
		fmt.Fprintln(errOut, "ulimit:", err)
		return exitUsage
	}

	restoreFileLimit()

	for _, limit := range order.limits {
		if err := order.apply(limit, out); err != nil {
			fmt.Fprintf(errOut, "ulimit: %s: %v\n", limit.name, err)
			return exitFailed
		}
	}

	return exitOK
}

func parseLimitOrder(args []string) (order limitOrder, err error) {
	for _, arg := range args {
		letters, isOption := strings.CutPrefix(arg, "-")
		if arg == "--" {
			continue
		}

		if !isOption {
			if len(order.limits) == 0 {
				order.add('f')
			}

			last := &order.limits[len(order.limits)-1]
			if (last.value != "") || (arg == "") {
				return order, fmt.Errorf("%q is no value for an option; write for example ulimit -n 65536", arg)
			}

			last.value = arg
			continue
		}

		for _, letter := range letters {
			if !order.add(letter) {
				return order, fmt.Errorf("-%c is not supported; the options are -S -H -a -c -d -f -l -m -n -s -t -u -v", letter)
			}
		}
	}

	if len(order.limits) == 0 {
		order.add('f')
	}

	return order, nil
}

// add takes the letter of an option, and reports whether it is one.
func (o *limitOrder) add(letter rune) bool {
	switch i := slices.IndexFunc(resources, func(r resource) bool { return r.letter == letter }); {
	case letter == 'S':
		o.soft = true
	case letter == 'H':
		o.hard = true
	case letter == 'a':
		for _, r := range resources {
			o.add(r.letter)
		}
	case i >= 0:
		o.limits = append(o.limits, namedLimit{resource: resources[i]})
	default:
		return false
	}

	return true
}

func (o *limitOrder) apply(limit namedLimit, out io.Writer) error {
	var now syscall.Rlimit
	if err := syscall.Getrlimit(limit.number, &now); err != nil {
		return err
	}

	if limit.value != "" {
		return o.set(limit, now)
	}

	shown := now.Cur
	if o.hard && !o.soft {
		shown = now.Max
	}
	if len(o.limits) > 1 {
		fmt.Fprintf(out, "%-27s -%c ", limit.name, limit.letter)
	}

	_, err := fmt.Fprintln(out, limit.format(shown))
	return err
}

// set changes both the soft and the hard limit, unless the order names one.
func (o *limitOrder) set(limit namedLimit, now syscall.Rlimit) error {
	value, err := limit.parse(now)
	if err != nil {
		return err
	}

	next := now
	if o.soft || !o.hard {
		next.Cur = value
	}
	if o.hard || !o.soft {
		next.Max = value
	}

	err = syscall.Setrlimit(limit.number, &next)
	if errors.Is(err, syscall.EPERM) {
		return fmt.Errorf("%w: the hard limit is %s; raise it in the container's ulimits", err, limit.format(now.Max))
	}

	return err
}

func (l namedLimit) parse(now syscall.Rlimit) (uint64, error) {
	switch l.value {
	case "unlimited":
		return unix.RLIM_INFINITY, nil
	case "soft":
		return now.Cur, nil
	case "hard":
		return now.Max, nil
	}

	count, err := strconv.ParseUint(l.value, 10, 64)
	if most := math.MaxInt64 / l.unit; (err != nil) || (count > most) {
		return 0, fmt.Errorf("%q is no limit; give a number up to %d, or unlimited", l.value, most)
	}

	return count * l.unit, nil
}

func (r resource) format(limit uint64) string {
	if limit == unix.RLIM_INFINITY {
		return "unlimited"
	}

	return strconv.FormatUint(limit/r.unit, 10)
}
