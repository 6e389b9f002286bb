package cli

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/setting"
)

// container is a server on a volume that others share. It has a network of its own, and so needs no socket here.
type container struct {
	*node.Node
	log     *bytes.Buffer
	release func()
}

// startContainer does what serve does with a data directory. The working directory is the volume.
func startContainer(t *testing.T, flags ...[]string) (*container, error) {
	c, err := config.Load(config.Input{AsRedis: true, RedisFlags: append(flags, []string{"maxmemory", "16mb"})})
	if err != nil {
		t.Fatal(err)
	}

	started := &container{log: new(bytes.Buffer)}
	o := c.Options
	o.Logger = slog.New(slog.NewTextHandler(started.log, nil))
	standIn, release := claimSnapshotDir(t.Context(), c, &o)
	started.release = release

	started.Node, err = node.Open(node.Options{Values: setting.Values(o).WithDefaults(), StandIn: standIn})
	if err != nil {
		release()
		return nil, err
	}

	t.Cleanup(func() { _ = started.stop() }) // the test has checked the stops that matter
	return started, started.Start(t.Context())
}

func mustStartContainer(t *testing.T, flags ...[]string) *container {
	started, err := startContainer(t, flags...)
	if err != nil {
		t.Fatal(err)
	}

	return started
}

func (c *container) stop() error {
	defer c.release()

	return c.Close()
}

func (c *container) store(t *testing.T, key string) {
	if err := c.Set(t.Context(), key, []byte("logged in"), 0); err != nil {
		t.Fatal(err)
	}
}

// sessions returns which of the keys "old" and "new" it has.
func (c *container) sessions(t *testing.T) string {
	var found []string
	for _, key := range []string{"old", "new"} {
		if _, err := c.Get(t.Context(), key); err == nil {
			found = append(found, key)
		}
	}

	return strings.Join(found, " ")
}

func TestDeletedSessionIsBackAfterContainersOverlapped(t *testing.T) {
	for name, flags := range map[string][][]string{"default": nil, "named": {{"save", "60", "1"}}} {
		for _, apart := range []time.Duration{time.Minute, 0, -lastWait / 2} {
			t.Run(name+"/"+apart.String(), func(t *testing.T) {
				t.Chdir(t.TempDir())
				synctest.Test(t, func(t *testing.T) {
					old := mustStartContainer(t, flags...)
					old.store(t, "old")
					update := mustStartContainer(t, flags...)
					update.store(t, "new")

					// The old one stops so much before the update does.
					stopped := make(chan error)
					time.AfterFunc(time.Minute-apart, func() { stopped <- old.stop() })
					<-time.After(time.Minute)
					if err := errors.Join(update.stop(), <-stopped); err != nil {
						t.Fatal(err)
					}

					contains(t, update.log.String(), "waiting for another server", "discarded its older keys")
					if got := mustStartContainer(t, flags...).sessions(t); got != "new" {
						t.Errorf("the next start has %q", got)
					}
				})
			})
		}
	}
}

func TestUpdateThatIsTakenBackLeavesTheOldKeys(t *testing.T) {
	for name, flags := range map[string][][]string{"default": nil, "named": {{"dir", "."}}} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			synctest.Test(t, func(t *testing.T) {
				old := mustStartContainer(t, flags...)
				old.store(t, "old")
				update := mustStartContainer(t, flags...)

				if update.stop() == nil {
					t.Error("want the stop of the update to fail, since it cannot save its keys")
				}
				contains(t, update.log.String(), "the entries are lost", "another process has the file")

				if err := old.stop(); err != nil {
					t.Fatal(err)
				}
				if got := mustStartContainer(t, flags...).sessions(t); got != "old" {
					t.Errorf("the next start has %q", got)
				}
			})
		})
	}
}

func TestServerWithAnotherAddressLeavesTheDirectoryAlone(t *testing.T) {
	t.Chdir(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		first := mustStartContainer(t)
		first.store(t, "old")

		elsewhere := []string{"bind", "127.0.0.2"}
		if _, err := startContainer(t, elsewhere, []string{"dir", "."}); err == nil {
			t.Error("it has started in a named directory that is in use")
		}

		second := mustStartContainer(t, elsewhere)
		second.store(t, "new")
		if err := first.stop(); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Minute)
		if err := second.stop(); err != nil {
			t.Fatal(err)
		}

		contains(t, second.log.String(), "the keys will be lost at a stop")
		if got := mustStartContainer(t).sessions(t); got != "old" {
			t.Errorf("the next start has %q", got)
		}
	})
}

func TestStartFailsWhileThePredecessorSaves(t *testing.T) {
	quiet := slog.New(slog.DiscardHandler)
	dir := t.TempDir()
	warm := filepath.Join(dir, "ringcache-1.arena")
	writeFile(t, warm, "")

	synctest.Test(t, func(t *testing.T) {
		first := &dirClaim{dir: dir, addr: ":1"}
		if err := first.take(t.Context(), quiet); err != nil {
			t.Fatal(err)
		}

		// Its save takes three times as long as one that stands still is waited for.
		go func() {
			defer first.release()

			for step := range 6 {
				<-time.After(predecessorWait / 2)
				if err := os.Chtimes(warm, time.Time{}, time.Date(2100+step, 1, 1, 0, 0, 0, 0, time.UTC)); err != nil {
					t.Error(err)
				}
			}
		}()

		other := &dirClaim{dir: dir, addr: ":2"}
		defer other.release()
		if err := other.take(t.Context(), quiet); err == nil || errors.Is(err, errHolderStays) {
			t.Errorf("a server with another address: %v", err)
		}

		next := &dirClaim{dir: dir, addr: ":1"}
		defer next.release()
		if err := next.take(t.Context(), quiet); err != nil {
			t.Error(err)
		}
	})
}
