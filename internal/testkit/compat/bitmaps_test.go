package compat

import (
	"strings"
	"testing"

	"github.com/ringcache/ringcache"
)

func TestATransactionClaimsWhatABitmapGrowsBy(t *testing.T) {
	c := talkTo(t, standalone(t, ringcache.Options{Policy: "noeviction"}).Addr())
	c.want("OK", "CONFIG SET maxmemory 8mb")
	c.want("[:0 :0 :0]", "MULTI", "SETBIT {t}a 24000000 1", "SETBIT {t}a 5 1", "SETBIT {t}b 24000000 1", "EXEC")

	for _, write := range []string{"SETBIT {t}c 24000000 1", "BITOP NOT {t}c {t}a", "COPY {t}a {t}c"} {
		c.want("-EXECABORT Transaction discarded because of: OOM", "MULTI", "SET {t}from 50", write, "EXEC")
	}
	c.want("[:0 :0 :1]", "MULTI", "SETBIT {t}a 6 1", "SETBIT {t}a 24100000 1", "EXPIRE {t}a 900", "EXEC")
}

// These commands are deferred until there is room for their replies.
func TestALargeBitmapIsReadAndChangedOnce(t *testing.T) {
	const size = 2_000_000
	c := talkTo(t, standalone(t, ringcache.Options{}).Addr())
	c.want(":0", "SETBIT k 15999999 0")
	c.want(":2000000", "BITOP NOT k k")
	c.want(":16000000", "BITCOUNT k")

	for _, read := range []string{"GET k", "GETRANGE k 0 -1", "GETEX k EX 900", "GETDEL k"} {
		if got := c.say(read); len(got) < size || strings.HasPrefix(got, "-") {
			t.Errorf("%s: %.80s", read, got)
		}
	}
	c.want(`keyspace_hits:6\r\nkeyspace_misses:0\r`, "INFO stats")
}
