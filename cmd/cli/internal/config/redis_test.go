package config

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

func save(t *testing.T, name, text string) string {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// outcome is the faults of an input, or all that it means.
func outcome(in Input) string {
	in.Memory = machine
	c, err := Load(in)
	if err != nil {
		return err.Error()
	}

	text := fmt.Sprintf("secret=%s;binds=%v;%s;", c.Options.Password, c.Redis.Listening.Binds, c.Warnings())
	for _, e := range c.Entries {
		text += e.Key + "=" + e.Value + ";"
	}
	return text
}

// expect checks the parts of want, which are separated by "|".
func expect(t *testing.T, in Input, want string) {
	t.Helper()
	got := outcome(in)
	for part := range strings.SplitSeq(want, "|") {
		if !strings.Contains(got, part) {
			t.Errorf("%q is not in %s", part, got)
		}
	}
}

func TestDirectivesHaveRedissMeaning(t *testing.T) {
	t.Chdir(t.TempDir())
	save(t, "a.inc", "port 1\nmaxclients 5")
	save(t, "b.inc", "port 2")
	save(t, "dump.rdb", "")

	for text, want := range map[string]string{
		"hz 10\nhz 20\nrepl-timeout 1":                           ";addr=:6379;|single=on|policy=noeviction|data-dir=ringcache-6379;|here: hz, repl-timeout |(protected mode)",
		"\ufeff# it's\r\n\tMAXMEMORY\t1GB \r\n":                  "max-memory=1gb",
		"# port 1":                                               "sets nothing",
		"maxmemory 0":                                            "60% of 8gb|0 means 60%",
		`requirepass "a \x41#\"b"`:                               `secret=a A#"b;`,
		"requirepass a\nrequirepass ''":                          "secret=;",
		"port 3\ninclude *.inc\ninclude no/*":                    ";addr=:2;|max-clients=5;",
		"bind 0.0.0.0":                                           "{tcp4 0.0.0.0:6379 false}]",
		"bind * -::*":                                            "[{tcp :6379 false}]",
		"bind ::1 -10.0.0.1\nprotected-mode no":                  "[{tcp4 10.0.0.1:6379 true} {tcp6 [::1]:6379 false}]|anybody who reaches",
		"timeout 300\nloglevel warning":                          "idle-timeout=5m0s|;timeout=auto|log-level=warn",
		"logfile log\ndir /d\ndir e":                             "logfile=/d/e/log|data-dir=/d/e/ringcache-6379|a crash loses",
		"save 60 1":                                              "data-dir=ringcache-6379|dump.rdb is loaded only",
		"dir /d\nsave 60 1\nsave \"\"":                           "data-dir=;",
		"warm-dir /w":                                            "data-dir=;",
		"busy-reply-threshold 0":                                 "lua-time-limit=60000;|script-time=auto",
		"requirepass a\nuser default on nopass":                  "requirepass has no effect",
		"appendonly yes\nappendonly no":                          "single=on",
		"tls-cert-file c\ntls-ciphers x":                         ";tls-cert=;|TLS is off",
		"admin 127.0.0.1:8500":                                   "admin=127.0.0.1:8500",
		"bind 127.0.0.1\ncluster-enabled yes\nseeds 127.0.0.1:1": "single=off",
	} {
		expect(t, Input{File: save(t, "redis.conf", text)}, want)
	}
}

func TestWayBackToRedisOmittedTheAppendOnlyFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, name := range []string{"appendonlydir", "appendonly.aof", "journal", "journal.aof"} {
		save(t, name, "")
	}

	for text, want := range map[string]string{
		"port 1":                     "appendonlydir is neither loaded|appendonly.aof is neither loaded|deleted keys come back",
		`save ""`:                    "appendonlydir is neither loaded",
		"appenddirname journal":      "journal is neither loaded",
		"appendfilename journal.aof": "journal.aof is neither loaded",
	} {
		expect(t, Input{File: save(t, "redis.conf", text)}, want)
	}
}

func TestWhatCannotBeHonouredIsRefusedWithItsLine(t *testing.T) {
	t.Chdir(t.TempDir())
	const tls = "\nport 0\ntls-cert-file c\ntls-key-file k"

	for text, want := range map[string]string{
		"appendonly YES":                          "write appendonly no",
		"replicaof 10.0.0.1 6379":                 "ringcache import",
		"rename-command CONFIG hunter2":           "-config",
		`rename-command FLUSHAL ""`:               "no command",
		"cluster-enabled yes":                     "add seeds",
		"unixsocketgroup www":                     "setgid",
		"requirepas hunter2":                      `did you mean "requirepass"`,
		"requirepass=hunter2":                     "is no directive",
		"requirepass my hunter2":                  "takes one value",
		`requirepass "hunter2`:                    "unbalanced",
		"requirepass":                             "has no value",
		"user a on hunter2":                       "ACL SETUSER",
		`user a "~k;b" on nopass`:                 "semicolon",
		"include redis.conf":                      "includes itself",
		"include missing.conf":                    "missing.conf",
		"maxmemory 1,5gb":                         "maxmemory: ",
		"bind 127.0.0.1 # local":                  "no IP address",
		"port 70000":                              "not a port",
		"port 0":                                  "unixsocket",
		"save 60":                                 "pairs",
		"tls-port 1":                              "write port 0|needs a certificate",
		"tls-port 1" + tls:                        "tls-auth-clients no",
		"tls-protocols TLSv1.3\ntls-port 1" + tls: "always accepted",
	} {
		in := Input{File: save(t, "redis.conf", "hz 10\n"+text)}
		expect(t, in, "configuration: |redis.conf:2: |"+want)
		if got := outcome(in); strings.Contains(got, "hunter2") {
			t.Errorf("the secret is in %s", got)
		}
	}
}

func TestRedisFlagsAmongTheOtherSources(t *testing.T) {
	yaml := write(t, "addr: 127.0.0.2:1\nseeds: 127.0.0.3:1")
	conf := save(t, "redis.conf", "bind 0.0.0.0\nmaxmemory 1gb")
	environ := []string{"RINGCACHE_ADDR=127.0.0.4:4", "RINGCACHE_MAX_MEMORY=2gb"}
	port := [][]string{{"port", "9"}}

	expect(t, Input{RedisFlags: port}, ";addr=127.0.0.1:9;|single=on|policy=s3fifo")
	expect(t, Input{RedisFlags: [][]string{{"maxmemory", "1gb"}}}, ";addr=127.0.0.1:7001;|single=off")
	expect(t, Input{File: yaml, RedisFlags: port}, ";addr=127.0.0.2:9;|single=off")
	expect(t, Input{File: conf, Environ: environ, RedisFlags: port}, ";addr=127.0.0.4:9;|binds=[]|max-memory=2gb")
	expect(t, Input{File: conf, Flags: []Flag{{"addr", "127.0.0.1:5"}}}, ";addr=127.0.0.1:5;|binds=[]")
	expect(t, Input{RedisFlags: port, Flags: []Flag{{"addr", "127.0.0.1:5"}}}, "--port: sets the same as --addr")
}

func TestRewriteKeepsARedisConf(t *testing.T) {
	t.Chdir(t.TempDir())
	save(t, "more", "maxclients 2")
	c, err := Load(Input{File: save(t, "redis.conf", "maxclients 1\r\ninclude more\r\n# why\r\nMaxmemory 1gb\r\n"), Memory: machine})
	if err != nil {
		t.Fatal(err)
	}

	const want = "maxclients 1\ninclude more\n# why\nmaxmemory 2gb\n" + rewriteHead + "\nmaxclients 3\nrequirepass \"a b\"\nmaxmemory-policy allkeys-lru\n"
	for range 2 {
		err := c.Rewrite(map[string]string{"max-memory": "2gb", "max-clients": "3", "password": "a b", "policy": "lru"})
		if got, _ := os.ReadFile("redis.conf"); err != nil || string(got) != want {
			t.Fatalf("%q, %v", got, err)
		}
	}
}

func TestSecretsFromFiles(t *testing.T) {
	yaml := write(t, "password-file: pw\nusers-file: users")
	save(t, "pw", "\ufeffa b\r\n")
	save(t, "users", "li on >x\n\nwu on >y\n")
	save(t, "empty", "\n")

	expect(t, Input{File: yaml}, "secret=a b;|password=(set)|users=(set)")
	expect(t, Input{File: yaml, Environ: []string{"RINGCACHE_PASSWORD=c"}}, "secret=c;")
	expect(t, Input{Environ: []string{"RINGCACHE_PASSWORD_FILE=pw", "RINGCACHE_PASSWORD=c"}}, "given too")
	expect(t, Input{Environ: []string{"RINGCACHE_PASSWORD_FILE=empty"}}, "empty is empty")
	expect(t, Input{Flags: []Flag{{"link-secret-file", "missing"}}}, "--link-secret-file: open missing")

	conf := save(t, "redis.conf", "bind 10.0.0.1 127.0.0.1\nappendonly yes\npassword-file pw\nlink-secret-file missing")
	a, err := LoadAccess(conf, nil)
	if err != nil || a.Password != "a b" || !slices.Equal(a.Addrs, []string{"127.0.0.1:6379"}) {
		t.Errorf("%+v, %v", a, err)
	}
}

func TestImageChangesOnlyTheDefaultOfProtectedMode(t *testing.T) {
	t.Chdir(t.TempDir())
	image := []string{ImageVariable + "=1"}

	expect(t, Input{Environ: image, AsRedis: true}, "protected-mode=no|anybody who reaches")
	expect(t, Input{Environ: image, File: save(t, "redis.conf", "protected-mode yes")}, "protected-mode=yes")
	expect(t, Input{Environ: image}, "protected-mode=yes")
}
