package cli

import (
	"fmt"
	"io"
	"slices"

	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// hotHelp names what would help the hottest key that ordinary clients read.
func hotHelp(w io.Writer, keys []controlapi.HotKey) {
	i := slices.IndexFunc(keys, func(k controlapi.HotKey) bool { return k.Help.Proxy })
	if i < 0 {
		return
	}
	k := keys[i]
	fmt.Fprintf(w, "\nOrdinary clients read %s %d times a second at its owner. What would help:\n", k.Key, k.OwnerReads)
	fmt.Fprintln(w, "  - the proxy's near cache, which needs no change to them but the address:")
	suggest(w, "      ", "ringcache proxy --upstream "+diagnose.ShellWord(k.Addr)+" --near-cache 64mb", "")
	if k.Help.Tracking {
		fmt.Fprintf(w, "  - the client's own cache (CLIENT TRACKING, as in redis-py, node-redis, Jedis, Lettuce\n    and rueidis), which would leave about %d reads a second.\n", k.Help.TrackedReads)
	} else {
		fmt.Fprintf(w, "The client's own cache (CLIENT TRACKING) would not: %d writes a second would empty it at up to %d connections.\n", k.Writes, k.Remedy.Connections)
	}
}
