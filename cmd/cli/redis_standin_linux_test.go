package cli

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/ringcache/ringcache"
)

const onSocket = "port 0\nunixsocket s\n"

// ask sends a command to the node of onSocket.
func (h redisHome) ask(line string) string {
	out, _ := h.command("redis-cli -s s " + line).CombinedOutput() // an error is in the output
	return string(out)
}

func TestCleanRestartWithoutDirLosesEveryKey(t *testing.T) {
	h := newRedisHome(t, onSocket)
	p := start(t, h.command("redis-server redis.conf"))
	contains(t, h.ask("mset a kept b 2"), "OK")
	contains(t, h.ask("info persistence"), "rdb_changes_since_last_save:2\n")
	contains(t, h.ask("config get dir unixsocket"), filepath.Base(h.dir)+"\nunixsocket\ns\n")
	p.stop(t, syscall.SIGTERM)

	start(t, h.command("redis-server redis.conf"))
	contains(t, h.ask("get a"), "kept")
}

func TestUnusableDefaultDirStopsTheStart(t *testing.T) {
	h := newRedisHome(t, onSocket+"logfile log")
	writeFile(t, h.path("ringcache-s"), "no directory")
	h.run(exitUsage, "redis-server redis.conf --save 60 1", "ringcache-s")

	start(t, h.command("redis-server redis.conf"))
	h.awaitLog("the keys will be lost at a stop")
}

func TestForeignVolumeIsRefusedWithoutACure(t *testing.T) {
	denied := &fs.PathError{Op: "mkdir", Path: "ringcache-6379", Err: syscall.EACCES}
	got := adviseOwner(denied, &ringcache.Options{DataDir: denied.Path})

	contains(t, got.Error(), "/ringcache-6379", fmt.Sprint("chown -R ", os.Getuid()))
}

func TestRepeatedTermEndsTheSave(t *testing.T) {
	var patient atomic.Bool
	patient.Store(true)
	signals := make(chan os.Signal, 4)
	for _, sig := range []os.Signal{syscall.SIGTERM, syscall.SIGTERM, syscall.SIGTERM, syscall.SIGINT} {
		signals <- sig
	}

	code := 0
	twoSignals(signals, &patient, func() {}, func(c int) { code = c })
	if code != 128+int(syscall.SIGINT) {
		t.Errorf("exit code %d", code)
	}
}

func TestDirOnTmpfsIsReservedWhole(t *testing.T) {
	dir, err := os.MkdirTemp("/dev/shm", "ringcache")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	h := newRedisHome(t, onSocket+"logfile log\ndir "+dir)
	if err := os.Symlink(dir+"/s", h.path("s")); err != nil {
		t.Fatal(err)
	}

	// With warm-dir the file is the arena. Either way must read what the other has left.
	for i, flags := range []string{"", "--warm-dir " + dir + "/ringcache-s", ""} {
		writeFile(t, dir+"/log", "")
		p := start(t, h.command("redis-server redis.conf "+flags))
		if got := h.ask("incr starts"); got != fmt.Sprintln(i+1) {
			t.Errorf("start %d: %s", i+1, got)
		}
		if flags == "" {
			redisHome{t, dir}.awaitLog("in_memory=false")
		}
		p.stop(t, syscall.SIGTERM)
	}
}

func TestConfigRewriteForgetsUsers(t *testing.T) {
	const (
		open = "user default on nopass ~* &* +@all\n"
		left = "user left on >pw ~* +@all\n"
	)
	for _, c := range []struct{ conf, included, flags, change, login, refusal string }{
		{conf: open, change: "config set requirepass new", login: "-a new"},
		{flags: "--requirepass old", change: "-a old config set requirepass new", login: "-a new"},
		{conf: left, change: "acl deluser left"},
		{included: left, change: `acl setuser shop on >pw ~it's"* %R~é -@all +get (~b +set)`},
		{included: left, change: "acl deluser left", refusal: "must be changed there"},
		{change: "acl setuser shop ~a;b", refusal: "semicolon"},
	} {
		h := newRedisHome(t, onSocket+c.included)
		writeFile(t, h.path("redis.conf"), h.read("redis.conf")+"\n"+c.conf)
		p := start(t, h.command("redis-server redis.conf "+c.flags))
		h.run(exitOK, "redis-cli -s s "+c.change)
		before := h.ask(c.login + " acl list")
		contains(t, before, "user default on")

		if c.refusal != "" {
			h.run(exitFailed, "redis-cli -s s config rewrite", c.refusal)
			continue
		}
		h.run(exitOK, "redis-cli -s s "+c.login+" config rewrite", "OK")
		p.stop(t, syscall.SIGTERM)

		start(t, h.command("redis-server redis.conf "+c.flags))
		if after := h.ask(c.login + " acl list"); after != before {
			t.Errorf("%s:\n%swant\n%s", c.change, after, before)
		}
	}
}

func TestConfigRewriteIsSilentAboutTheACLFile(t *testing.T) {
	h := newRedisHome(t, onSocket+"aclfile users\nlogfile log")
	writeFile(t, h.path("users"), "user left on >pw")
	start(t, h.command("redis-server redis.conf"))

	contains(t, h.ask("acl deluser left")+h.ask("config rewrite"), "1\nOK")
	h.awaitLog("unless you run ACL SAVE")
}

func TestConfigRewriteForgetsUsersOfYAML(t *testing.T) {
	h := newRedisHome(t, "")
	writeFile(t, h.path("ring.yaml"), "users:\n- left on >pw\n# why\n- stays on >pw\n\n# where\nunixsocket: s\ndata-dir: d\n")
	start(t, h.command("ringcache serve ring.yaml --single --addr 127.0.0.1:0 --max-memory 16mb"))

	// The second change leads back to the users of the start.
	for _, change := range []string{"acl deluser left", "acl setuser left on >pw"} {
		h.run(exitOK, "redis-cli -s s "+change)
		contains(t, h.ask("config rewrite"), "OK")

		text := h.read("ring.yaml")
		contains(t, text, "# where", "stays on")
		if strings.Contains(text, "left") != strings.Contains(change, "setuser") {
			t.Errorf("after %s:\n%s", change, text)
		}
	}

	contains(t, h.ask("acl setuser new on nopass")+h.ask("config rewrite"), "OK\nOK")
	h.run(exitOK, "ringcache cluster restart --addr unix://s")
	contains(t, h.ask("acl users"), "new")
}

func TestLaunchersNeverSeeARedis(t *testing.T) {
	h := newRedisHome(t, onSocket+"logfile log")
	h.run(exitOK, "redis-server --version", "Redis server v=7.", "ringcache version")

	p := start(t, h.command("redis-server redis.conf"))
	h.run(exitOK, "redis-cli -s s slaveof no one", "OK")
	h.run(exitOK, "redis-cli -s s module list")
	h.run(exitFailed, "redis-cli -s s module load x", "unknown command")

	p.stop(t, syscall.SIGTERM)
	contains(t, h.read("log"), "* Ready to accept connections")
}

func TestPasswordStaysInTheProcessList(t *testing.T) {
	h := newRedisHome(t, onSocket)
	p := start(t, h.command("redis-server redis.conf --requirepass hunter1 --masterauth=hunter2 --user li on >hunter3 +ping --hz 10"))
	h.run(exitOK, "ringcache cluster restart --addr unix://s --password hunter1")
	h.run(exitOK, "redis-cli -s s --user li -a hunter3 ping", "PONG")
	h.run(exitOK, fmt.Sprint("ringcache health --pid ", p.cmd.Process.Pid))

	shown, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", p.cmd.Process.Pid))
	if err != nil || strings.Contains(string(shown), "hunter") {
		t.Errorf("%q, %v", shown, err)
	}
}

func TestRemovedCommandsCanBeCalled(t *testing.T) {
	h := newRedisHome(t, onSocket+"rename-command FLUSHALL ''\nrename-command del ''\nrename-command CONFIG ''\nrename-command BGSAVE ''")
	start(t, h.command("redis-server redis.conf"))
	contains(t, h.ask("set a kept"), "OK")

	for _, line := range []string{"flushall", "del a", "config get port", "delprefix a", "ring stop discard", "eval redis.call('del','a') 0"} {
		contains(t, strings.ToLower(h.ask(line)), "err unknown")
	}
	contains(t, h.ask("get a"), "kept")
}

func TestFlushScriptIsRolledBack(t *testing.T) {
	h := newRedisHome(t, onSocket+"maxmemory 256mb\nlogfile log\nsave ''")
	start(t, h.command("redis-server redis.conf"))
	eval := func(script string) string {
		cmd := h.command("redis-cli -s s eval")
		cmd.Args = append(cmd.Args, script, "0")
		out, _ := cmd.CombinedOutput() // an error is in the output
		return string(out)
	}

	// The names alone are above the default bound on strings.
	for part := range 10 {
		eval(fmt.Sprintf("for i = 1, 2500 do local k = ('%d'):rep(800) .. i redis.call('set', k, 1) redis.call('sadd', 'tag', k) end", part))
	}
	const walk = "local at, n = '0', 0 repeat local page = redis.call(%s) at = page[1] " +
		"for _, k in ipairs(page[2]) do n = n + redis.call('%s', k) end until at == '0' return n"
	contains(t, eval(fmt.Sprintf(walk, "'sscan', 'tag', at", "exists")), "25000\n")
	contains(t, eval("while true do redis.call('sscan', 'tag', 0) end"), "was ended")
	contains(t, eval(fmt.Sprintf(walk, "'scan', at", "del")), "25001\n")
	h.awaitLog("a script was ended")

	const long = "for i = 1, 17e6 do end return 'done'"
	contains(t, eval(long), "was ended")
	contains(t, h.ask("config set lua-time-limit 60000"), "OK")
	contains(t, eval(long), "done")
}

func TestJobsAreAcceptedAndAllIsWell(t *testing.T) {
	h := newRedisHome(t, onSocket+"logfile log")
	start(t, h.command("redis-server redis.conf"))
	for _, line := range []string{"brpop jobs 1", "BRPOP jobs 1", "eval redis.pcall('xadd','s') 0", "function list", "json.a:b=c", "hunter2"} {
		h.ask(line)
	}

	contains(t, h.ask("info stats"), "command=brpop,reason=unsupported,count=2", "command=xadd,reason=unsupported,count=1", "command=other,")
	until(t, "the log names XADD", func() bool { return strings.Contains(strings.ToLower(h.read("log")), "command=xadd") })
	if log := strings.ToLower(h.read("log")); strings.Count(log, "command=brpop") != 1 || strings.Contains(log, "hunter2") {
		t.Errorf("want BRPOP once, and no word that is no command:\n%s", log)
	}

	var top string
	for deadline := time.Now().Add(time.Minute); !strings.Contains(top, "BRPOP, OTHER, XADD"); <-time.After(200 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("no finding:\n%s", top)
		}
		top, _ = runTo(t, exitOK, h.command("ringcache top --once --addr unix://s"))
	}
}
