package procstat

import (
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"
)

func TestAgreesWithWhatAProcessKnowsOfItself(t *testing.T) {
	own := func() time.Duration {
		var r syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &r); err != nil {
			t.Fatal(err)
		}
		return time.Duration(r.Utime.Nano() + r.Stime.Nano())
	}

	for own() < 50*time.Millisecond {
		continue
	}

	before := own()
	twice, err := Read(os.Getpid(), os.Getpid())
	after := own()

	const slack = 20 * time.Millisecond // two ticks
	if cpu := twice.CPU / 2; err != nil || cpu < before-slack || cpu > after+slack {
		t.Errorf("read %v between %v and %v: %v", cpu, before, after, err)
	}
	if twice.Resident < 1<<20 || Switches(os.Getpid()) == 0 {
		t.Errorf("%d resident bytes, %d switches", twice.Resident, Switches(os.Getpid()))
	}
}

func TestEndedProcessIsAnError(t *testing.T) {
	child := exec.Command(os.Args[0], "-test.run=^$")
	if err := child.Run(); err != nil {
		t.Fatal(err)
	}

	if usage, err := Read(child.Process.Pid); err == nil {
		t.Errorf("read %+v", usage)
	}
}
