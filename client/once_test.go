//go:build integration

package client_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/lua"
)

// runsOnce has a script count its runs and then return each of the errors.
func runsOnce(t *testing.T, addr string, texts ...string) {
	c := open(t, addr, func(o *client.Options) { o.Timeout = time.Minute })
	const script = "redis.call('incr', KEYS[1]) return redis.error_reply(ARGV[1])"
	for _, text := range texts {
		if _, err := c.Remove(t.Context(), "runs"); err != nil {
			t.Fatal(err)
		}
		_, err := c.Do(t.Context(), "EVAL", script, 1, "runs", text)
		reply, _ := errors.AsType[client.ServerError](err)
		if !strings.HasPrefix(string(reply), text) || errors.Is(err, client.ErrUnavailable) {
			t.Errorf("%s: the caller got %v, not the script's own error", text, err)
		}
		if runs, err := c.Get(t.Context(), "runs"); string(runs) != "1" {
			t.Errorf("%s: the script ran %s times (%v)", text, runs, err)
		}
	}
}

func TestScriptWhoseErrorLooksLikeARefusalRunsOnce(t *testing.T) {
	ownWords := []string{"TRYAGAIN later", "READONLY account", "LOADING report", "CLUSTERDOWN today", "MASTERDOWN again", "MOVED away", "ASK me"}
	t.Run("ring-cache", func(t *testing.T) {
		n, err := ringcache.Open(ringcache.Options{Addr: "127.0.0.1:0", MaxMemory: 16 << 20, Scripts: lua.New(nil)})
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		runsOnce(t, n.Addr(), ownWords...)
		slot := ring.SlotString("runs")
		runsOnce(t, n.Addr(), fmt.Sprint("MOVED ", slot, " ", n.Addr()), fmt.Sprint("ASK ", slot, " ", n.Addr()),
			fmt.Sprint("TRYAGAIN slot ", slot, " is changing its owner; repeat the command"),
			"LOADING Redis is loading the dataset in memory", "CLUSTERDOWN The cluster is down", "READONLY You can't write against a read only replica.")
	})
	t.Run("Redis", func(t *testing.T) { runsOnce(t, startRedis(t), ownWords...) })
}
