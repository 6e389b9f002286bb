package cli

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

func TestCompress(t *testing.T) {
	if testing.Short() {
		t.Skip("real processes")
	}
	addr := devAddr(freePorts(t, 1))
	start(t, command(t, []string{"RINGCACHE_COMPRESS=page:*; cart:*"}, "serve", "--single", "--addr", addr, "--max-memory", "16mb"))
	cli := func(code int, line string) string {
		stdout, stderr := runTo(t, code, command(t, nil, append(strings.Fields(line), "--addr", addr)...))
		return stdout + stderr
	}
	cli(0, "cluster wait --healthy --timeout 1m")

	contains(t, cli(0, "compress"), "page:*", "cart:*", "config", "All nodes have room")
	contains(t, cli(0, "compress try product:"), "too few to tell", "Did you mean product:*?")
	contains(t, cli(0, "compress try db1:cart:*"), `write 'db1:"cart:"*'`)
	contains(t, cli(exitUsage, "compress set a.txt b.txt"), "in quotes")
	contains(t, cli(exitUsage, "compress set *:1"), "no other wildcards")
	contains(t, cli(exitUsage, "serve --compress on"), "is no prefix")

	call(t, addr, `EVAL "for i=1,200 do redis.call('hset','cart:'..i,'lines',string.rep('<td>'..i..'</td>',20)) end" 0`)
	contains(t, cli(0, "compress try cart:*"), "HGET")

	for range 40 {
		call(t, addr, `EVAL "for i=1,500 do redis.call('set','product:'..redis.call('incr','n'),string.rep('<td>'..i..'</td>',80)) end" 0`)
	}
	advice := "ringcache compress set 'product:*' --addr " + addr
	contains(t, cli(0, "cluster memory"), "times as many would fit", advice, "MEMORY OTHER THAN ENTRIES")
	contains(t, cli(0, "compress try product:*"), "times as many fit", "µs more", advice)
	contains(t, cli(0, "compress set product:*"), "product:*", "cluster")

	err := proc.Poll(t.Context(), time.Minute, func(context.Context) error {
		if out := cli(0, "cluster memory"); !strings.Contains(out, "Compression saves") {
			return errors.New(out)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}

	contains(t, cli(0, "cluster memory -o json"), `"points"`, `"saved_bytes"`)
	contains(t, cli(0, "compress remove product:*"), "removed")
	contains(t, cli(exitFailed, "compress remove product:*"), "no rule was set")
}
