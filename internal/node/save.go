package node

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// A stop that is to keep the entries looks first whether it can, and tells afterwards whether it did.

const (
	// notePerSlot and notePerChange are about how many bytes the note of a warm file has for a
	// served slot and for a listed key.
	notePerSlot   = 96
	notePerChange = 20
	// saveStall is how long a save may stand still before the entries are given up.
	saveStall = 30 * time.Second
	// saveWait is how long the next step of a save is waited for: saveStall, and the moves and copies
	// that are completed before the first.
	saveWait = saveStall + 30*time.Second
)

// encode is json.Marshal, which would hold a report of many megabytes three times over.
func (note warmNote) encode() ([]byte, error) {
	report := note.Copies
	note.Copies = nil
	b, err := json.Marshal(note)
	if err != nil || report == nil {
		return b, err
	}
	const before, after = `,"Copies":"`, `"}`
	b = slices.Grow(b[:len(b)-1], len(before)+base64.StdEncoding.EncodedLen(len(report))+len(after))
	b = base64.StdEncoding.AppendEncode(append(b, before...), report)
	return append(b, after...), nil
}

// saving is the outcome of closeEngine.
type saving struct {
	done  chan struct{}
	err   error        // set before done is closed
	steps atomic.Int64 // see engine.CloseOptions
}

// watch returns a channel that is closed if the save stalls before stop is called.
func (s *saving) watch() (stalled <-chan struct{}, stop func()) {
	giveUp := make(chan struct{})
	stopped := make(chan struct{})

	var watcher sync.WaitGroup
	watcher.Go(func() { // ends with stop
		if !await.UnlessStalled(stopped, &s.steps, saveStall) {
			close(giveUp)
		}
	})

	return giveUp, func() {
		close(stopped)
		watcher.Wait()
	}
}

// save is closeEngine, and tells those who wait for it.
func (n *Node) save() error {
	n.saving.err = n.closeEngine()
	close(n.saving.done)
	return n.saving.err
}

// prepareSave returns why the entries cannot be saved, and otherwise takes the room for them.
func (n *Node) prepareSave() error {
	listed, _, _ := n.eng.Listed()
	return n.eng.PrepareKeep(int64(n.eng.Stats().ServedSlots)*notePerSlot + listed*notePerChange)
}

// awaitSave waits until a node that is stopping has closed its engine, and returns why the
// entries were not saved.
func (n *Node) awaitSave() error {
	if !await.UnlessStalled(n.saving.done, &n.saving.steps, saveWait) {
		return fmt.Errorf("the entries were not saved: no progress for %s", saveWait)
	}

	return n.saving.err
}

// refusesSave answers SHUTDOWN SAVE with an error, and says so, if the save would fail.
func (n *Node) refusesSave(w *resp.Writer) bool {
	err := n.prepareSave()
	if err != nil {
		w.Error("ERR the node goes on, because it cannot save its entries: " + err.Error() + "; mend that, or add FORCE")
	}
	return err != nil
}

// reportSave answers SHUTDOWN SAVE if the save has failed after all.
func (n *Node) reportSave(w *resp.Writer) {
	if err := n.awaitSave(); err != nil {
		w.Error("ERR the node has stopped without saving: " + err.Error())
	}
}

// PrepareSave and AwaitSave implement control.Node.
func (h host) PrepareSave() error { return h.prepareSave() }
func (h host) AwaitSave() error   { return h.awaitSave() }
