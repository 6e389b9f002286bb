package node

import (
	"encoding/json"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

const (
	// slowLoad is how long a node reads its warm file in silence. Clients that have waited less are served as usual.
	slowLoad = 2 * time.Second
	// loadLogEvery is the time between two lines about its progress.
	loadLogEvery = 5 * time.Second
)

// openEngine starts the engine, and tells the log and the clients if its file takes long.
func (n *Node) openEngine() (err error) {
	var watcher sync.WaitGroup
	defer watcher.Wait()
	loaded := make(chan struct{})
	defer close(loaded)

	o := n.withCompression(n.o.Engine)
	o.FileIsTaken = n.o.StandIn.AwaitDir != nil
	o.MayReshard = func(note []byte) error {
		if err := checkReshard(o.File, o.Sharding, note); err != nil {
			return err
		}

		return checkWelcome(&n.o, n.id)
	}
	o.OnLoad = func(load engine.Load) {
		watcher.Go(func() { n.watchLoad(load, loaded) }) // ends with this function
		if n.o.Engine.OnLoad != nil {
			n.o.Engine.OnLoad(load)
		}
	}
	n.eng, err = engine.New(o)

	return err
}

func (n *Node) watchLoad(load engine.Load, loaded <-chan struct{}) {
	began := time.Now()
	select {
	case <-loaded:
		return
	case <-time.After(slowLoad):
	}

	// Without a handover nobody else has the keys, and a client gains by waiting.
	if n.o.RefuseClients != nil && wasHandedOver(load.Note) {
		if stop, err := n.o.RefuseClients(); err != nil {
			n.log.Warn("clients wait until the entries are loaded", "error", err)
		} else {
			defer stop()
		}
	}

	tick := time.NewTicker(loadLogEvery)
	defer tick.Stop()

	for {
		n.log.Info("loading the entries of the previous process", "file", n.o.Engine.File, "bytes", load.Bytes,
			"percent", load.Percent(), "so_far", time.Since(began).Round(time.Second).String())

		select {
		case <-loaded:
			return
		case <-tick.C:
		}
	}
}

// wasHandedOver reads warmNote.HandedOver, and leaves the megabytes of the report encoded.
func wasHandedOver(encoded []byte) bool {
	var note struct{ HandedOver bool }

	return json.Unmarshal(encoded, &note) == nil && note.HandedOver
}
