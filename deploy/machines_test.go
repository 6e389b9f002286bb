package deploy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// rebooted is the exit code of systemd-nspawn after a reboot inside.
const rebooted = 133

// privateNetwork makes the bridge to which a test's machines or pods are connected.
func privateNetwork(t *testing.T, bridge, addr string) {
	if addrs, err := net.InterfaceAddrs(); err != nil || len(addrs) > 0 {
		t.Fatal("this test must run in an empty network namespace: use its make target")
	}

	sh(t, "ip link set lo up; ip link add %s address 02:00:00:00:00:01 type bridge; ip addr add %s dev %[1]s; ip link set %[1]s up", bridge, addr)
}

// machine is a container with systemd as its first process, and an address on the bridge "machines".
type machine struct {
	t       *testing.T
	name    string
	ip      string
	root    string
	network *proc.Process // holds the network namespace through reboots
	cgroups []string

	processes proc.Group
	nspawn    *proc.Process
	init      string // the ID of its first process
	profile   string // what the operator has typed into the shell before
}

func newMachine(t *testing.T, image string, number int) *machine {
	m := &machine{t: t, name: fmt.Sprint("machine", number), ip: fmt.Sprint("10.0.0.", number), root: t.TempDir() + "/root"}
	t.Cleanup(m.remove)
	sh(t, "cp -a %s %s; echo %s >%[2]s/etc/hostname; echo 127.0.0.1 localhost %[3]s >%[2]s/etc/hosts", image, m.root, m.name)

	var err error
	m.network, err = m.processes.Start(t.Context(), proc.Spec{Binary: "unshare", Args: []string{"--net", "sh", "-c", "echo ready; exec sleep infinity"}, NoWait: true})
	check(t, err)
	eventually(t, "the namespace exists", func() bool { return m.network.Log() != "" })
	sh(t, `ip link add veth%d master machines up type veth peer name eth0 netns %[1]d
		nsenter -n -t %[1]d sh -ec 'ip addr add %s/24 dev eth0; ip link set eth0 up; ip link set lo up'`, m.network.PID(), m.ip)

	// Each systemd manages the cgroup in which it finds itself, so they cannot share one.
	for _, own := range ownCgroups(t) {
		dir := fmt.Sprint(own, "/ringcache-", m.network.PID())
		check(t, os.Mkdir(dir, 0o755))
		m.cgroups = append(m.cgroups, dir)
	}

	m.boot()
	return m
}

// ownCgroups returns this process's directories in the hierarchies that systemd uses.
func ownCgroups(t *testing.T) (dirs []string) {
	for inMounts, inCgroup := range map[string]string{
		`(?m)^\S+ (\S+) cgroup2 `:                   `(?m)^0::(.*)`,
		`(?m)^\S+ (\S+) cgroup \S*\bname=systemd\b`: `:name=systemd:(.*)`,
	} {
		mount := regexp.MustCompile(inMounts).FindStringSubmatch(read(t, "/proc/self/mounts"))
		path := regexp.MustCompile(inCgroup).FindStringSubmatch(read(t, "/proc/self/cgroup"))
		if mount != nil && path != nil {
			dirs = append(dirs, mount[1]+path[1])
		}
	}

	return dirs
}

func (m *machine) boot() {
	script := fmt.Sprintf(`for dir in %s; do echo $$ >$dir/cgroup.procs; done
		exec systemd-nspawn --boot --directory %s --machine %s --register=no --keep-unit --console=pipe --resolv-conf=off \
			--network-namespace-path /proc/%d/ns/net`, strings.Join(m.cgroups, " "), m.root, m.name, m.network.PID())

	var err error
	m.nspawn, err = m.processes.Start(m.t.Context(), proc.Spec{Binary: "sh", Args: []string{"-ec", script}, NoWait: true})
	check(m.t, err)
}

// awaitBoot waits until systemd has started all units.
func (m *machine) awaitBoot() {
	eventually(m.t, m.name+" has booted", func() bool {
		if m.nspawn.Ended() != nil {
			m.t.Fatalf("systemd-nspawn has ended:\n%s", m.nspawn.Log())
		}

		m.init, _ = shell("pgrep -x systemd -P %d", m.nspawn.PID())
		if m.init == "" {
			return false
		}
		state, _ := m.try("systemctl is-system-running")
		return state == "running" || state == "degraded"
	})
}

// reboot restarts machines at the same moment.
func reboot(machines ...*machine) {
	for _, m := range machines {
		m.run("systemd-run --quiet --on-active=2 --timer-property=AccuracySec=10ms systemctl reboot")
	}

	for _, m := range machines {
		eventually(m.t, m.name+" is down", func() bool { return m.nspawn.Ended() != nil })
		if code := m.nspawn.Ended().ExitCode(); code != rebooted {
			m.t.Fatalf("systemd-nspawn has ended with %d:\n%s", code, m.nspawn.Log())
		}
		sh(m.t, "find %s -mindepth 1 -depth -type d -delete", strings.Join(m.cgroups, " "))
	}

	for _, m := range machines {
		m.boot()
	}
	for _, m := range machines {
		m.awaitBoot()
	}
}

// try runs a script as root, and returns all its output and its exit code.
func (m *machine) try(script string) (string, int) {
	m.t.Helper()

	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()

	cmd := exec.CommandContext(ctx, "nsenter", "--all", "--target", m.init, "bash", "-ec", "cd /root\n"+m.profile+"\n"+script)
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin", "HOME=/root", "SUDO_EDITOR=/root/editor"}
	out, err := cmd.CombinedOutput()
	if _, exited := errors.AsType[*exec.ExitError](err); !exited {
		check(m.t, err)
	}

	return strings.TrimSpace(string(out)), cmd.ProcessState.ExitCode()
}

// exits runs a script that must end with a code, and print some texts.
func (m *machine) exits(want int, script string, texts ...string) string {
	m.t.Helper()

	out, code := m.try(script)
	if code != want {
		m.t.Fatalf("%s: %s\nexits with %d, want %d:\n%s", m.name, script, code, want, out)
	}
	for _, text := range texts {
		if !strings.Contains(out, text) {
			m.t.Fatalf("%s: %s\ndoes not print %q:\n%s", m.name, script, text, out)
		}
	}

	return out
}

func (m *machine) run(script string, texts ...string) string {
	m.t.Helper()

	return m.exits(0, script, texts...)
}

func (m *machine) property(unit, name string) string {
	m.t.Helper()

	return m.run("systemctl show --value -p " + name + " " + unit)
}

func (m *machine) remove() {
	if m.init != "" && m.nspawn.Ended() == nil {
		if m.t.Failed() {
			journal, _ := m.try("journalctl -u ringcache -u ringcache-proxy -n 40 --no-hostname | cut -c -260")
			m.t.Logf("%s:\n%s", m.name, journal)
		}

		// The kernel ends all processes of a machine with its first.
		_, _ = shell("kill -KILL %s", m.init)
		_ = m.nspawn.Wait(context.Background())
	}
	m.processes.Close()

	for _, dir := range m.cgroups {
		if _, err := shell("find %s -depth -type d -delete", dir); err != nil {
			m.t.Error(err)
		}
	}
}
