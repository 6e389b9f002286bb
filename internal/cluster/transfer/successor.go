package transfer

import (
	"errors"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// Calls go to a node, and a giver that has crashed can be back as a new process before its taker has heard of that. The
// successor has no export, and says so. If that counted, the import would end, and let go of the backup that has the
// entries. So refusals name their process. The taker goes on asking until its View changes, and then turns to the backup.

var errSuccessor = errors.New("the previous owner has restarted")

// refusedBy comes before the boot in a refusal.
const refusedBy = " boot "

// refuse answers a question about a slot that is not exported to the asker.
func (t *Transfer) refuse(w *resp.Writer, slot uint64) {
	w.Error(replycode.NotExported + " slot " + strconv.FormatUint(slot, 10) + refusedBy + strconv.FormatUint(t.o.Boot, 10))
}

// errorOfRefusal returns what the text of a refusal means for a question to a process.
func errorOfRefusal(text string, asked handoff.Peer) error {
	_, boot, _ := strings.Cut(text, refusedBy)
	if boot != strconv.FormatUint(asked.Boot, 10) {
		return errSuccessor
	}

	return errNotExported
}

// ignoreRefusals is for a batch from a successor. Its entries count: it may have agreed to a taker that still knew it
// as the process before, and exports what its warm file has.
func (b *batch) ignoreRefusals() {
	for i := range b.slots {
		if b.slots[i].left < 0 {
			b.slots[i].left = 1
		}
	}
}
