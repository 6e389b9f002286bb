package node

import (
	"encoding/json"
	"fmt"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// checkReshard refuses a warm file of the other kind of cluster, unless it has the whole cache and nothing in it is in doubt.
// What other members have changed, and what has yet to fade, is known only by slots, and those would be other ones.
func checkReshard(file string, wanted ring.Sharding, encodedNote []byte) error {
	var note warmNote
	if json.Unmarshal(encodedNote, &note) != nil {
		return nil // its entries will be dropped, as those of any node that cannot be named
	}

	mismatch := "this node has placement unsharded, but " + file + " is from a sharded cluster"
	if wanted == ring.Sharded {
		mismatch = file + " is from a cluster with placement unsharded, but this node has another placement"
	}

	if len(note.Addrs)+len(note.Members) > 0 {
		return fmt.Errorf("%s, which had other members; to keep the keys, start with the earlier placement and drain the others first; "+
			"or remove the file to start empty", mismatch)
	}

	report, err := reconcile.DecodePacked(note.Report)
	inDoubt := func(p reconcile.Part) bool { return (p.Entries > 0) && ((len(p.Gaps) > 0) || (p.Unverified.Due != 0)) }
	if (err == nil) && report.Any(inDoubt) {
		return fmt.Errorf("%s, and some of its keys may be out of date; start with the earlier placement and wait until `cluster status` "+
			"shows none that fade or are withheld; or remove the file to start empty", mismatch)
	}

	return nil
}
