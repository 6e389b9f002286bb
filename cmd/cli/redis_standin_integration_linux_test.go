//go:build integration

package cli

import (
	"testing"

	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

func TestExamineByURL(t *testing.T) {
	h := newRedisHome(t, "")
	addr := redistest.StartRedis(t, "--dir", h.dir, "--unixsocket", "s", "--min-replicas-max-lag", "0", "--min-replicas-to-write", "1").Addr
	h.run(exitOK, "redis-cli -u redis://"+addr+" config set requirepass pw")
	url := "redis://:pw@" + addr + "/1"

	h.run(exitOK, "redis-cli -u "+url+" lpush jobs a")
	h.run(exitOK, "ringcache import examine --from "+url, "min-replicas-to-write", "1 of 1 keys")
	h.run(exitOK, "redis-cli -u "+url+" brpop jobs 1")
	h.run(exitFailed, "ringcache import examine -o json --from-password pw --from unix://s", `"no"`, "BRPOP (1)")
	h.run(exitFailed, "ringcache import examine --from "+addr, "--from-password")
	h.run(exitUsage, "ringcache import examine --sample 0 --from "+addr, "give 1 to")
}
