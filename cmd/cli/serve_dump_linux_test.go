package cli

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/rdb"
)

// Records of an RDB file, for snapshot.
const (
	recordOfHash    = "\x04\x04hash\x01\x01f\x01v"
	recordOfExpired = "\xfc\x01\x00\x00\x00\x00\x00\x00\x00\x00\x04gone\x01v"
	recordWithTTL   = "\xfc\x00\xd8\xc3\x2c\xbb\x03\x00\x00\x00\x03ttl\x01v" // until 2100
	recordOfStream  = "\x0f\x08jobs:abc\x00\x00\x00\x00\x00"
)

func recordOfString(key, value string) string {
	long := func(s string) string { return string(append([]byte{0x80}, bigEndian(len(s))...)) + s }

	return "\x00" + long(key) + long(value)
}

func bigEndian(n int) []byte { return []byte{byte(n >> 24), byte(n >> 16), byte(n >> 8), byte(n)} }

// snapshot returns an RDB file with its checksum.
func snapshot(records ...string) string {
	file := []byte("REDIS0011" + strings.Join(records, "") + "\xff")

	sum := rdb.Checksum(0, file)
	for range 8 {
		file = append(file, byte(sum))
		sum >>= 8
	}

	return string(file)
}

func TestFirstStartLoadsTheSnapshotOfRedisAndNoLaterOneDoes(t *testing.T) {
	dump := snapshot(recordOfString("session", "in"), recordOfHash, recordOfExpired, recordWithTTL, "\xfe\x03", recordOfString("third", "3"))

	for name, conf := range map[string]string{
		"defaults":        "",
		"nothing is kept": `save ""`,
		"own directory":   "data-dir .",
		"without RESTORE": "rename-command RESTORE \"\"\nuser default on nopass ~* +@all -set",
	} {
		t.Run(name, func(t *testing.T) {
			h := newRedisHome(t, onSocket+"dbfilename old.rdb\n"+conf)
			writeFile(t, h.path("old.rdb"), dump)

			p := start(t, h.command("redis-server redis.conf"))
			got := h.ask("get session") + h.ask("hget hash f") + h.ask("pexpiretime ttl") + h.ask("dbsize") + h.ask("-n 3 get third")
			if want := "in\nv\n4102444800000\n3\n3\n"; got != want {
				t.Errorf("got %q, want %q", got, want)
			}

			contains(t, h.ask("del session"), "1")
			p.kill()

			start(t, h.command("redis-server redis.conf"))
			if got := h.ask("exists session"); got != "0\n" {
				t.Errorf("the deleted session is back: EXISTS says %q", got)
			}
			if h.read("old.rdb") != dump {
				t.Error("the file of Redis has changed")
			}
		})
	}
}

func TestLoadedKeysOutlastACleanStopAndAKilledLoadStartsOver(t *testing.T) {
	h := newRedisHome(t, onSocket)
	start(t, h.command("redis-server redis.conf")).kill()
	writeFile(t, h.path("ringcache-s/"+loadingFile), "")
	writeFile(t, h.path("dump.rdb"), snapshot(recordOfString("a", "1"), recordOfString("b", "2")))

	p := start(t, h.command("redis-server redis.conf"))
	contains(t, h.ask("del a"), "1")
	p.stop(t, syscall.SIGTERM)

	start(t, h.command("redis-server redis.conf"))
	if got := h.ask("keys *"); got != "b\n" {
		t.Errorf("the keys are %q, want only b", got)
	}
}

func TestWarmFileOfAKilledLoadDoesNotPassForAFinishedOne(t *testing.T) {
	h := newRedisHome(t, onSocket+"data-dir data\nwarm-dir warm")
	start(t, h.command("redis-server redis.conf")).kill()
	writeFile(t, h.path("data/"+loadingFile), "")
	writeFile(t, h.path("dump.rdb"), snapshot(recordOfString("a", "loaded")))

	start(t, h.command("redis-server redis.conf"))
	contains(t, h.ask("get a"), "loaded")
}

func TestSnapshotThatCannotBeLoadedWholeStopsTheStartAndLeavesNothing(t *testing.T) {
	good := recordOfString("a", "1")

	var many []string
	for i := range 200 {
		many = append(many, recordOfString(string(bigEndian(i)), strings.Repeat("v", 100<<10)))
	}

	for name, c := range map[string]struct{ conf, dump, reason string }{
		"damaged":      {"", strings.Replace(snapshot(good), "a", "b", 1), "checksum is wrong"},
		"stream":       {`save ""`, snapshot(good, recordOfStream), `"jobs:*" cannot be stored here (stream)`},
		"unknown type": {"", snapshot(good, "\x63"), "unknown record type 99"},
		"large value":  {"max-value 64kb", snapshot(good, many[0]), "max-value is 65536 bytes"},
		"database":     {"databases 2", snapshot(good, "\xfe\x03", good), "raise databases"},
		"full":         {"", snapshot(many...), "raise maxmemory"},
		"evicting":     {"maxmemory-policy allkeys-lru", snapshot(many...), "raise maxmemory"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newRedisHome(t, onSocket+c.conf)
			writeFile(t, h.path("dump.rdb"), c.dump)

			h.run(exitStart, "redis-server redis.conf", "dump.rdb cannot be loaded", c.reason, `dbfilename ""`)
			if _, err := os.Stat(h.path("ringcache-s")); err == nil {
				t.Error("the node has left its directory, so the next start would be empty")
			}

			writeFile(t, h.path("more.conf"), onSocket+`dbfilename ""`)
			start(t, h.command("redis-server redis.conf"))
			contains(t, h.ask("dbsize"), "0")
		})
	}
}

func TestOnlyANodeInThePlaceOfRedisLoadsItsSnapshot(t *testing.T) {
	for conf, want := range map[string]string{
		"port 1":                    "dump.rdb is loaded only at the node's first start",
		"port 1\nseeds 127.0.0.1:2": "dump.rdb is neither loaded nor changed",
		"port 1\nbackupdirname backupdir\n" + newerDirectives: "backup-sealed-ttl, off-cpu-tracking",
	} {
		h := newRedisHome(t, conf)
		writeFile(t, h.path("dump.rdb"), snapshot())
		h.run(exitOK, "ringcache config check redis.conf", want)
	}
}

// newerDirectives are in the stock files of Redis 8.10 and 8.12.
const newerDirectives = `backup-sealed-ttl 0
off-cpu-tracking yes
hash-min-template-entries 0
hash-rdb-load-min-template-entries 0
hash-rdb-load-max-template-entries 0
hash-rdb-load-template-disassembly-threshold 0`

func TestSnapshotIsNotLoadedAgainUnderAnotherPort(t *testing.T) {
	const elsewhere = "port 0\nunixsocket before\n" // the socket's name stands for the port in that of the directory

	for name, c := range map[string]struct{ conf, keys string }{
		"defaults":        {"", "kept\n"},
		"nothing is kept": {`save ""`, ""},
	} {
		t.Run(name, func(t *testing.T) {
			h := newRedisHome(t, elsewhere+c.conf)
			writeFile(t, h.path("dump.rdb"), snapshot(recordOfString("session", "in"), recordOfString("kept", "1")))

			p := start(t, h.command("redis-server redis.conf"))
			h.run(exitOK, "redis-cli -s before del session", "1")
			p.stop(t, syscall.SIGTERM)

			writeFile(t, h.path("more.conf"), onSocket+c.conf)
			h.run(exitStart, "redis-server redis.conf", "dump.rdb has been loaded before", "ringcache-before", `dbfilename ""`)

			// This is the advice. It fails if the refused start has left a directory with files.
			if err := syscall.Rename(h.path("ringcache-before"), h.path("ringcache-s")); err != nil {
				t.Fatalf("the directory cannot be renamed: %v", err)
			}

			start(t, h.command("redis-server redis.conf"))
			if got := h.ask("keys *"); got != c.keys {
				t.Errorf("the keys are %q, want %q", got, c.keys)
			}
		})
	}
}

func TestServersThatShareADirLoadEachItsOwnSnapshot(t *testing.T) {
	h := newRedisHome(t, "port 0\nunixsocket other\ndbfilename other.rdb")
	writeFile(t, h.path("other.rdb"), snapshot(recordOfString("a", "other")))
	writeFile(t, h.path("dump.rdb"), snapshot(recordOfString("a", "own")))
	start(t, h.command("redis-server redis.conf"))

	writeFile(t, h.path("more.conf"), onSocket)
	start(t, h.command("redis-server redis.conf"))
	contains(t, h.ask("get a"), "own")
}
