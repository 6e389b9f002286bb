//go:build integration

package manual

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/testkit/binarytest"
	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

const (
	scriptsAtOnce = 5 // they mostly wait
	scriptLimit   = 10 * time.Minute
	longLimit     = time.Hour
	exitSkip      = 77
)

// isolated prepares bash in a network of its own. As the first process of its namespace, it takes
// all others with it when it ends.
func isolated(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", args...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(pair string) bool {
		return strings.HasPrefix(pair, "RINGCACHE_") || strings.HasPrefix(pair, "RINGCLI_")
	})
	cmd.Env = append(cmd.Env, "LC_ALL=C", "no_proxy=*")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWPID}
	if os.Geteuid() != 0 {
		cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}}
	}
	return cmd
}

func TestBlocksAsPasted(t *testing.T) {
	binary := binarytest.Path(t)
	t.Setenv("PATH", os.Getenv("PATH")+":/usr/sbin:/sbin")
	t.Setenv("PATH", redistest.PathWith(t, "redis-server", "redis-cli", "ip", "ss", "nc", "curl", "jq", "openssl"))
	if out, err := isolated(t.Context(), "-c", "ip link set lo up").CombinedOutput(); err != nil {
		t.Skipf("a network namespace cannot be made here: %v %s", err, out)
	}
	// t.Parallel would run no more scripts than there are processors.
	turns := make(chan struct{}, scriptsAtOnce)
	var all sync.WaitGroup
	for _, s := range readScripts(t) {
		turns <- struct{}{}
		all.Go(func() {
			defer func() { <-turns }()
			t.Run(s.name, func(t *testing.T) {
				if s.long && os.Getenv("RINGCACHE_LONG") != "1" {
					t.Skip("set RINGCACHE_LONG=1")
				}
				if err := s.run(t, binary); err != nil {
					t.Error(err)
				}
			})
		})
	}
	all.Wait()
}

// run runs the script in an empty directory, with the program in bin and on the PATH.
func (s script) run(t *testing.T, binary string) error {
	limit := scriptLimit
	if s.long {
		limit = longLimit
	}
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	cmd := isolated(ctx, "-c", `source "$ROOT/internal/testkit/manual/testdata/lib.bash"; `+s.text, s.name+".sh")
	cmd.Dir = t.TempDir()
	cmd.Env = append(cmd.Env, "ROOT="+filepath.Dir(filepath.Dir(binary)), "LONG="+os.Getenv("RINGCACHE_LONG"))
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() == exitSkip {
		t.Skipf("%s", out)
	}
	if err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	if len(out) > 0 {
		t.Logf("%s", out)
	}
	return nil
}
