//go:build integration

package proxy

import (
	"testing"
)

func TestDeleteByPrefix(t *testing.T) {
	t.Parallel()
	c := dial(t, startProxy(t, Options{}, startRing(t, 2)[0].Addr).Addr())
	c.want("MSET p:a 0 p:b 0 p:c 0 q 0; SELECT 1; MSET p:a 1 p:b 1 q 1; DELPREFIX p: DRYRUN; DELPREFIX p:; MGET p:a p:b q; SELECT 0; DBSIZE",
		"OK; OK; OK; 2; 2; [nil nil 1]; OK; 4")
	c.want("DELPREFIX p: NOW; DELPREFIX p:; KEYS *", "-ERR syntax error; 3; [q]")
	dial(t, startProxy(t, Options{}, startRedis(t)).Addr()).want("DELPREFIX p:", "-ERR unknown command...")
}
