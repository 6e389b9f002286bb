//go:build integration

package importer

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/memcache"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// startMemcached also returns a client, which sends requests and returns the next line.
func startMemcached(t *testing.T, args ...string) (addr string, ask func(requests string) string) {
	args = append(args, "-l", "127.0.0.1", "-p", "{port}", "-u", "nobody")
	addr = clustertest.StartProgram(t, "memcached", args...).Addr
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	in := bufio.NewReader(conn)
	return addr, func(requests string) string {
		fmt.Fprint(conn, requests+"\r\n")
		line, _ := in.ReadString('\n')
		return strings.TrimSpace(line)
	}
}

func openMemcached(t *testing.T, o respclient.Options, addr string) *Memcached {
	m, err := OpenMemcached(t.Context(), o, addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.Close() })
	return m
}

func TestCopyFromMemcached(t *testing.T) {
	addr, old := startMemcached(t)
	old("set a+%&é 0 900 5 noreply\r\nEND\r\n\r\nset pickled 1 0 1 noreply\r\nx\r\nset forever 0 0 0\r\n")
	m := openMemcached(t, respclient.Options{Password: "must not be stored"}, addr)
	c, ours := newCluster(t)
	wantCopy(t, c, []Source{m}, false, "2 stored, 0 refused, map[client flags:[pickled]] <nil>")
	if ttl := ours("ttl a+%&é").Int; ttl < 800 || ttl > 900 || ours("get a+%&é").Text() != "END\r\n" || ours("ttl forever").Int != -1 {
		t.Errorf("value or TTL (%d) is wrong", ttl)
	}
	m.KeepFlags = true
	wantCopy(t, c, []Source{m}, false, "1 stored, 2 refused, map[] <nil>")
	if got := ours("get pickled").Text(); got != string(memcache.Stored([]byte("x"), 1)) {
		t.Errorf("the flags are lost: %q", got)
	}
}

func TestInvalidatedItemsArriveAsValid(t *testing.T) {
	addr, old := startMemcached(t)
	for _, request := range []string{"ms stale 1\r\nx", "md stale I", "mg lease N300", "ms renewing 1 T100\r\nx", "mg renewing R200"} {
		old(request)
	}
	c, ours := newCluster(t)
	wantCopy(t, c, []Source{openMemcached(t, respclient.Options{}, addr)}, false, "1 stored, 0 refused, map["+Invalidated)
	if ours("get renewing").Text() != "x" {
		t.Error("a valid item is missing")
	}
	if got := old("mg stale"); got != "HD X W" {
		t.Errorf("the copy has kept the right to replace the item: %s", got)
	}
}

func TestBusyCrawlerEndsTheCopy(t *testing.T) {
	addr, old := startMemcached(t)
	for i := range 3000 { // the crawler sleeps after each thousand
		old(fmt.Sprintf("set k%d 0 0 1\r\nx", i))
	}
	old("lru_crawler sleep 500000")
	m, waited := openMemcached(t, respclient.Options{}, addr), false
	m.Waiting = func() { waited = old("lru_crawler sleep 0") == "OK" }
	for !waited && !t.Failed() {
		old("lru_crawler crawl all")
		read := 0
		err := m.Read(t.Context(), 10, func(Entry) error {
			read++
			return nil
		})
		if err != nil || read != 3000 {
			t.Errorf("%d keys, %v", read, err)
		}
	}
}

func TestPasswordDoesNotSignInAtMemcached(t *testing.T) {
	users := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(users, []byte("app:secret\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{filepath.Dir(users), filepath.Dir(filepath.Dir(users))} {
		os.Chmod(dir, 0o755) // the server reads the file as nobody
	}
	addr, old := startMemcached(t, "-Y", users)
	old("set auth 0 0 10\r\napp secret")
	old("set k 0 0 1\r\nx")
	for _, wrong := range []respclient.Options{{}, {Username: "app", Password: "wrong"}} {
		if _, err := OpenMemcached(t.Context(), wrong, addr); !errors.Is(err, errs.ErrAuth) {
			t.Errorf("%+v: %v", wrong, err)
		}
	}
	c, _ := newCluster(t)
	wantCopy(t, c, []Source{openMemcached(t, respclient.Options{Username: "app", Password: "secret"}, addr)}, false, "1 stored, 0 refused, map[] <nil>")
}
