package main

import (
	"bytes"
	"os"
	"strings"
	"testing"
)

func TestServicesWrittenForRedisNeverBecameHealthy(t *testing.T) {
	image := unpackRedisImage(t)
	small := []string{"RINGCACHE_MAX_MEMORY=16mb"}

	image.write("/run/secrets/password", []byte("secret\n"), 0o600)
	check(os.Chown(image.root+"/run/secrets/password", 1000, 1000))

	t.Run("no password", func(t *testing.T) {
		c := image.run(t, small)

		c.exec(0, "PONG", "redis-cli", "ping")
		c.exec(0, "1", "redis-cli", "--raw", "incr", "ping")
		c.exec(0, "PONG", "redis-cli", "-a", "unneeded", "ping")
		c.exec(0, "ERR", "redis-cli", "ping", "|", "grep", "PONG")
		c.exec(1, "ERR", "redis-cli", "-e", "ping", "|", "grep", "PONG")
		c.shell(0, "PONG", "redis-cli ping")
		c.shell(0, "PONG", "redis-cli ping || exit 1")
		c.shell(0, "PONG", "valkey-cli ping | grep PONG")
		c.shell(0, "", `[ "$(redis-cli ping)" = PONG ]`)
		c.shell(0, "", "redis-cli info persistence | grep -q '^loading:0$' 2>/dev/null")
		c.shell(1, "no connection", "redis-cli -p 1 ping || exit 1")
		c.shell(1, "no connection", "redis-cli -p 1 ping | grep -q PONG")

		c.shell(0, "OK\nkept", `printf 'set a kept\nget a\n' | redis-cli`)
		c.exec(0, "ping", "redis-cli", "--scan", "--pattern", "p*")
		c.exec(0, "answers", "ringcache", "health")
		c.exec(0, "Uid:\t999", "grep", "Uid", "/proc/1/status")

		c.stop()
	})

	t.Run("a shell reads the password", func(t *testing.T) {
		environ := append([]string{"REDIS_PASSWORD=secret"}, small...)
		c := image.run(t, environ, "sh", "-c", `redis-server --requirepass "$(cat /run/secrets/password)"`)

		c.exec(0, "NOAUTH", "redis-cli", "ping")
		c.exec(0, "NOAUTH", "redis-cli", "-a", "$REDIS_PASSWORD", "ping")
		c.shell(0, "PONG", `redis-cli -a "$REDIS_PASSWORD" --no-auth-warning ping | grep PONG`)
		c.shell(1, "", "redis-cli -a wrong ping | grep -q PONG")
		c.exec(0, "kept", "bash", "-c", "redis-cli -a $(cat /run/secrets/password) getset a saved")
		c.exec(0, "answers", "ringcache", "health") // so the server is the first process

		c.stop()
	})

	t.Run("only root can read the password", func(t *testing.T) {
		c := image.run(t, append([]string{"RINGCACHE_PASSWORD_FILE=/run/secrets/password"}, small...))

		c.exec(0, "NOAUTH", "redis-cli", "get", "a")
		c.exec(0, "saved", "redis-cli", "-a", "secret", "get", "a")
		c.exec(0, "Uid:\t999", "grep", "Uid", "/proc/1/status")
		c.exec(0, "answers", "ringcache", "health")
		c.exec(0, "restarted in place", "ringcache", "cluster", "restart")
		c.exec(0, "saved", "redis-cli", "-a", "secret", "get", "a")

		c.stop()
	})

	t.Run("a flag names that file", func(t *testing.T) {
		c := image.run(t, small, "--password-file", "/run/secrets/password")

		c.exec(0, "PONG", "redis-cli", "-e", "-a", "secret", "ping")
		c.stop()
	})

	// Whoever could read the file before still gets its changes.
	t.Run("the server can read the password", func(t *testing.T) {
		image.write("/run/secrets/open", []byte("secret"), 0o644)
		c := image.run(t, append([]string{"RINGCACHE_PASSWORD_FILE=/run/secrets/open"}, small...))

		if environ := c.environment(); !strings.Contains(environ, "_FILE=/run/secrets/open\x00") {
			t.Errorf("the server has a copy: %q", environ)
		}
		c.stop()
	})
}

func TestOnlyTheRedisImageHasAShell(t *testing.T) {
	r := sample(t)
	b := r.binaries[0]
	plain := r.image(b)
	asRedis := r.redisImage(b)

	b.shell = []byte("a shell")
	if !bytes.Equal(r.image(b).layer, plain.layer) || bytes.Equal(r.redisImage(b).layer, asRedis.layer) {
		t.Error("the shell must change the tag -redis, and only that")
	}

	licences := string(notices("linux", "amd64", "sh", "deploy", "./shell"))
	if !strings.Contains(licences, "==== mvdan.cc/sh/v3@") || bytes.Contains(read("go.mod"), []byte("mvdan.cc")) {
		t.Errorf("the shell's module belongs into its licences, and not into the main module:\n%.500s", licences)
	}
}
