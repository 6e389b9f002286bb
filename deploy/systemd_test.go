package deploy

import (
	"flag"
	"fmt"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// These tests are an operator who follows the manual, on machines with a real systemd.

var prepared = flag.String("prepared", "", "the directory that try-systemd.sh has filled")

const (
	install    = "../docs/start/install.md"
	operations = "../docs/operate/operations.md"

	nodeUnit  = "ringcache"
	proxyUnit = "ringcache-proxy"

	sessions = 2000
	pages    = 40
)

// editor stands in for the operator in sudoedit. The production files have the other addresses already.
const editor = `#!/bin/sh
for file; do :; done
case ${file##*/} in
ringcache*.yaml) sed -i 's/^addr: .*/addr: %s:7001/' "$file" ;;
ringcache*.env) sed -i -e 's/^#\(.*SECRET=\)/\1a-secret-of-the-test/' -e 's/^#\(.*PASSWORD=\)/\1a-password/' "$file" ;;
proxy*.env) sed -i 's/^#\(.*UPSTREAM_PASSWORD=\)/\1a-password/' "$file" ;;
esac
`

// commands returns the indented block of a page that has a piece of text, without prompts and their output.
func commands(t *testing.T, page, piece string) string {
	t.Helper()

	for block := range strings.SplitSeq(read(t, page), "\n\n") {
		if !strings.HasPrefix(block, "    ") || !strings.Contains(block, piece) {
			continue
		}

		var typed []string
		for line := range strings.Lines(block) {
			command, hasPrompt := strings.CutPrefix(strings.TrimSpace(line), "$ ")
			if hasPrompt || !strings.HasPrefix(block, "    $ ") {
				typed = append(typed, command)
			}
		}
		return strings.Join(typed, "\n")
	}

	t.Fatalf("%s has no block with %q", page, piece)
	return ""
}

func debIn(t *testing.T, dir string) string {
	found, _ := filepath.Glob(dir + "/dist/ringcache_*_" + runtime.GOARCH + ".deb")
	if len(found) != 1 {
		t.Fatalf("want one package in %s/dist, as make dist leaves it: %v", dir, found)
	}

	return found[0]
}

// site is the machines of one cluster. The application runs on the first, beside its proxy.
type site struct {
	t        *testing.T
	machines []*machine
	pages    int // how many are stored
}

func newSite(t *testing.T, image string, count int) *site {
	s := &site{t: t}
	for i := range count {
		s.machines = append(s.machines, newMachine(t, image, i+1))
	}

	for _, m := range s.machines {
		m.awaitBoot()
		check(t, save(m.root+"/root/editor", fmt.Sprintf(editor, m.ip)))
		m.run("chmod +x editor")
	}

	return s
}

func (m *machine) install(deb string) string {
	sh(m.t, "rm -rf %s/root/dist; install -D -t %[1]s/root/dist %s", m.root, deb)

	return m.run(strings.ReplaceAll(commands(m.t, install, "apt install"), "amd64", runtime.GOARCH))
}

// connect sets the shell up as the manual says, and keeps the variables.
func (m *machine) connect() {
	block := commands(m.t, install, "export RINGCLI_CONFIG")
	m.run(block, "ok  ")
	m.profile = block[:strings.LastIndex(block, "\n")]
}

// store writes sessions with Django's names, and pages above the default max-value.
func (s *site) store(pages int) {
	s.pages = pages
	s.machines[0].run(fmt.Sprintf(`seq %d | sed 's/.*/set :1:django.contrib.sessions.cache& user& ex 86400/' | redis-cli --pipe
		for i in $(seq %d); do head -c 300000 /dev/urandom | redis-cli -e -x set page:$i; done`, sessions, pages), "errors: 0")
}

// found counts the first sessions that the proxy returns with their right value.
func (s *site) found(first int) string {
	out, _ := s.machines[0].try(fmt.Sprintf(`seq %d | sed 's/.*/get :1:django.contrib.sessions.cache&/' | redis-cli |
		grep -Fxf <(seq -f user%%g %[1]d) | sort -u | wc -l`, first))

	return out
}

// expect waits as the manual says, and then reads everything once.
func (s *site) expect(after string, nodes int) {
	s.t.Helper()

	app := s.machines[0]
	app.run(fmt.Sprintf("ringcache cluster wait --replicated --verified --nodes %d --timeout 5m", nodes))

	gotSessions := s.found(sessions)
	gotPages, _ := app.try(fmt.Sprintf("seq -f 'strlen page:%%g' %d | redis-cli | grep -cx 300000", s.pages))
	report := fmt.Sprintf("after %s: %s of %d sessions, %s of %d pages", after, gotSessions, sessions, gotPages, s.pages)
	if gotSessions != fmt.Sprint(sessions) || gotPages != fmt.Sprint(s.pages) {
		s.t.Fatalf("%s\n%s", report, app.run("ringcache cluster status"))
	}
	s.t.Log(report)
}

// crash ends a service by a signal, and waits until systemd has started it again.
func (m *machine) crash(unit, signal string) {
	m.t.Helper()

	before := m.property(unit, "MainPID")
	m.run("kill -" + signal + " " + before)
	eventually(m.t, unit+" is restarted after SIG"+signal, func() bool {
		return m.property(unit, "MainPID") != before && m.property(unit, "ActiveState") == "active"
	})
}

// restartNode is the manual's step of a rolling restart.
func (s *site) restartNode(i int) {
	s.machines[i].run(strings.ReplaceAll(commands(s.t, operations, "systemctl restart"), "OTHER", s.machines[(i+1)%3].ip))
}

func TestPackagesUnderSystemd(t *testing.T) {
	needs(t, "systemd-nspawn", "ip", "nsenter", "pgrep")
	deb := debIn(t, "..")
	earlier := debIn(t, *prepared+"/earlier")
	image := *prepared + "/root"
	privateNetwork(t, "machines", "10.0.0.254/24")

	t.Run("new", func(t *testing.T) {
		s := newSite(t, image, 4)
		for _, m := range s.machines {
			m.install(deb)
		}
		s.waitingNodeBlocksNobody()

		for _, m := range s.machines[:3] {
			m.run(commands(t, install, "production/ringcache.yaml")+"\nredis-cli -h "+m.ip+" -p 7001 ping", "NOAUTH")
		}
		s.machines[0].run(commands(t, install, "production/proxy.yaml")+"\nredis-cli ping", "PONG")
		for _, m := range s.machines[:3] {
			m.connect()
		}
		s.store(pages)
		s.expect("the set-up", 3)

		s.wrongSettings()
		s.crashes()
		s.frozenNode()
		s.reboots()
		s.fourthNode()
		s.noStartLimit()
	})

	t.Run("upgrade", func(t *testing.T) { newSite(t, image, 3).upgrade(earlier, deb) })
}

// waitingNodeBlocksNobody starts the fourth machine too early. It is no seed, so it cannot found the cluster.
func (s *site) waitingNodeBlocksNobody() {
	m := s.machines[3]
	m.run(commands(s.t, install, "production/ringcache.yaml"))
	m.run("systemctl status ringcache", "active (running)", "not serving yet", "10.0.0.1:7001: connection refused")
	m.run("systemctl disable --now ringcache")
}

func (s *site) wrongSettings() {
	app := s.machines[0]
	m := s.machines[1]

	for unit, test := range map[string]struct {
		on   *machine
		file string
	}{nodeUnit: {m, "ringcache.yaml"}, proxyUnit: {app, "proxy.yaml"}} {
		test.on.run("echo 'max-valeu: 1mb' >>/etc/ringcache/" + test.file)
		test.on.exits(1, "systemctl restart "+unit)
		test.on.run("sleep 5; journalctl -p err -u "+unit, `did you mean "max-value"?`)
		if state := test.on.property(unit, "SubState") + test.on.property(unit, "NRestarts"); state != "failed0" {
			s.t.Fatalf("%s is retried after a typo: %s", unit, state)
		}
		test.on.run("sed -i /max-valeu/d /etc/ringcache/" + test.file + "; systemctl restart " + unit)
	}
	s.expect("a typo", 3)

	m.run("sed -i s/a-secret/b-secret/ /etc/ringcache/ringcache.env")
	m.exits(1, "systemctl restart ringcache")

	// With one seed down the node cannot be sure, and keeps trying. That is no start either.
	m.run("systemctl stop ringcache; sed -i 's/^seeds: ./&10.0.0.4:7001, /' /etc/ringcache/ringcache.yaml")
	m.exits(1, "systemctl restart ringcache", "timeout")

	m.run("sed -i s/b-secret/a-secret/ /etc/ringcache/ringcache.env; sed -i 's/10.0.0.4:7001, //' /etc/ringcache/ringcache.yaml")
	s.restartNode(1)
	s.expect("a wrong secret", 3)

	warnings := m.run("journalctl -u ringcache -p warning -o cat", "level=WARN")
	all := m.run("journalctl -u ringcache -o cat", "level=INFO")
	if strings.Contains(warnings, "level=INFO") || strings.Count(warnings, "level=WARN") != strings.Count(all, "level=WARN") {
		s.t.Errorf("the journal's warnings:\n%s", warnings)
	}
}

func (s *site) crashes() {
	app := s.machines[0]

	for i, signal := range []string{"SEGV", "KILL"} {
		s.machines[1+i].crash(nodeUnit, signal)
		app.crash(proxyUnit, signal)
		s.expect("SIG"+signal+" of a node and the proxy", 3)
	}

	for unit, m := range map[string]*machine{nodeUnit: s.machines[1], proxyUnit: app} {
		m.run("journalctl -u "+unit, "SIGSEGV", "code=killed, status=6/ABRT")
		m.run("journalctl -p err -u "+unit, "SIGSEGV", "goroutine ")
		m.exits(1, "journalctl -p warning -o cat -u "+unit+" | grep '^ringcache: serving'")
		m.run("cd /proc/"+m.property(unit, "MainPID")+"; grep 'core file size  *0  *0 ' limits; cat coredump_filter", "00000010")
	}
}

func (s *site) frozenNode() {
	const reads = 200

	m := s.machines[2]
	m.run("kill -STOP " + m.property(nodeUnit, "MainPID"))
	got := s.found(reads)
	m.run("kill -CONT " + m.property(nodeUnit, "MainPID"))

	s.t.Logf("beside a frozen node: %s of %d reads", got, reads)
	if got != fmt.Sprint(reads) {
		s.t.Error("reads have failed")
	}
	s.expect("a frozen node", 3)
}

func (s *site) reboots() {
	reboot(s.machines[1])
	s.expect("a reboot of one", 3)

	reboot(s.machines[:3]...)
	s.expect("a reboot of all", 3)
}

func (s *site) fourthNode() {
	app := s.machines[0]
	m := s.machines[3]

	m.run(commands(s.t, install, "production/ringcache.yaml"))
	s.expect("a fourth node", 4)
	if status := app.run("ringcache cluster status -o json | tr -d ' \n'"); !strings.Contains(status, `"differing":[]`) {
		s.t.Errorf("settings differ: %s", status)
	}

	app.run("ringcache cluster drain "+m.ip+":7001", "systemctl disable ringcache")
	m.run("systemctl disable ringcache")
	reboot(m)
	m.exits(3, "systemctl is-active ringcache")
	s.expect("its drain and reboot", 3)
}

// noStartLimit shortens only the pause between starts.
func (s *site) noStartLimit() {
	const many = 70

	app := s.machines[0]
	check(s.t, save(app.root+"/etc/systemd/system/ringcache-proxy.service.d/quick.conf", "[Service]\nRestartSec=10ms\n"))
	app.run("systemctl daemon-reload")
	for range many {
		app.crash(proxyUnit, "KILL")
	}

	app.run("sed -i s/a-password/wrong/ /etc/ringcache/proxy.env")
	app.exits(1, "systemctl restart ringcache-proxy")
	eventually(s.t, "systemd has tried many times", func() bool {
		return strings.Count(app.run("journalctl -u ringcache-proxy -o cat"), "status=3/") > many
	})

	app.run("sed -i s/wrong/a-password/ /etc/ringcache/proxy.env")
	eventually(s.t, "the proxy starts by itself", func() bool { return app.property(proxyUnit, "SubState") == "running" })
	s.expect("70 crashes of the proxy, and a wrong password", 3)
}

const upgradeGuide = "../docs/operate/upgrade.md"

// upgrade begins with a cluster of the last release.
func (s *site) upgrade(earlier, deb string) {
	app := s.machines[0]
	for _, m := range s.machines {
		m.install(earlier)
		m.run(`./editor /etc/ringcache/ringcache.yaml; ./editor /etc/ringcache/ringcache.env; ./editor /etc/ringcache/proxy.env
			sed -i 's/^#\(seeds\|profile\)/\1/' /etc/ringcache/ringcache.yaml
			sed -i 's/^upstream: .*/upstream: [10.0.0.1:7001, 10.0.0.2:7001, 10.0.0.3:7001]/' /etc/ringcache/proxy.yaml
			systemctl enable --now ringcache`)
	}
	for _, m := range s.machines {
		m.connect()
	}
	app.run("systemctl enable --now ringcache-proxy; until redis-cli ping; do sleep 1; done")
	s.store(0)
	s.expect("the earlier release's set-up", 3)

	// dpkg would fail here if it had to ask about an edited file.
	for _, m := range s.machines {
		before := m.property(nodeUnit, "MainPID")
		if advice := m.install(deb); !strings.Contains(advice, "stop all nodes instead") || m.property(nodeUnit, "MainPID") != before {
			s.t.Fatalf("the upgrade has restarted the node, or does not say how to:\n%s", advice)
		}
	}
	app.run(commands(s.t, upgradeGuide, "cluster stop"))
	for _, m := range s.machines {
		m.run("while systemctl --quiet is-active ringcache; do sleep 1; done; systemctl start --no-block ringcache")
	}
	app.run(commands(s.t, upgradeGuide, "systemctl start"))
	app.run("systemctl restart ringcache-proxy")
	s.expect("the upgrade", 3)
	app.exits(1, "ringcache cluster nodes | grep -F v0.0.1")

	// A restart in place adopts the production files.
	for _, m := range s.machines {
		m.run("dpkg -i dist/*.deb", "run: ringcache cluster restart")
		m.run("cp /usr/share/ringcache/production/*.yaml /etc/ringcache/; ./editor /etc/ringcache/ringcache.yaml")
	}
	before := app.property(nodeUnit, "MainPID")
	app.run(commands(s.t, operations, "cluster restart --check"), "3 of 3 members have restarted in place")
	if app.property(nodeUnit, "MainPID") != before {
		s.t.Error("systemd has noticed the restart in place")
	}
	app.run("systemctl restart ringcache-proxy")
	s.expect("a restart in place with the production files", 3)

	s.machines[1].crash(nodeUnit, "SEGV")
	s.expect("a fatal error", 3)
}
