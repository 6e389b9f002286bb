package simulator

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/delprefix"
)

const (
	// purgeWait is how long a client follows a deletion by prefix, and purgeGoesOn for how long the
	// members may go on with one that it has given up.
	purgeWait   = 40 * time.Second
	purgeGoesOn = 15 * time.Second
)

// purge deletes by prefix. To the checker that is a DEL of each key with the prefix.
func (w *world) purge(a Act) bool {
	entry := w.entry(a.Words)
	if entry == nil {
		return false
	}

	w.purgeThrough(entry, w.number(a.Options["db"], 0), a.Words[1])
	return true
}

func (w *world) purgeThrough(entry *process, db int, prefix string) (confirmed bool) {
	request := delprefix.Request{Prefix: prefix}
	ctx, cancel := context.WithTimeout(context.Background(), purgeWait)
	defer cancel()
	from := time.Now()
	_, err := delprefix.Follow(ctx, func(job int64) (delprefix.Progress, error) {
		c := &call{db: db, args: request.Poll(job)}
		w.send(entry, []*call{c}, false)
		if !c.answered {
			return delprefix.Progress{}, errors.New("no answer")
		}
		return delprefix.Read(c.reply, nil)
	})
	to := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	if err == nil {
		w.result.Counts["checked: deletions by prefix"]++
	} else {
		to = to.Add(purgeGoesOn)
		w.result.Counts["given up: deletions by prefix"]++
	}
	for _, k := range w.keys {
		if k.db == db && strings.HasPrefix(k.name, request.Prefix) {
			k.changes = append(k.changes, &change{what: "DELPREFIX", by: purgerOf(entry, k), from: from, to: to, sure: err == nil})
		}
	}
	return err == nil
}

// purgerOf returns the process that has deleted a key for a purge. As for a DEL, that is its owner, and not the node at which
// the command has entered. w.mu is held.
func purgerOf(entry *process, k *key) *process {
	owner := entry.node.View().OwnerID(k.slot)
	for _, p := range entry.machine.site.running() {
		if (p.node.ID() == owner) && p.node.Serving(k.slot) {
			return p
		}
	}

	return entry
}

// purgeAt says a deletion by prefix that enters at a machine.
func (d *author) purgeAt(machine string) {
	d.say("purge %s %s db=%d", machine, pick(d, []string{"k", "k1", "k2", "ttl", "count", "lock1"}), d.IntN(databases))
}

// purge deletes by prefix while slots move or a member is away.
func (d *author) purge() {
	switch d.IntN(4) {
	case 0:
		d.startNodes(d.one(d.unused()))
	case 1:
		d.endNodes("term", d.one(d.running()), "")
	case 2:
		d.endNodes("save", d.one(d.running()), "")
	}
	d.say("wait %v", d.around(time.Second))
	for _, machine := range d.one(d.running()) {
		d.purgeAt(machine)
		d.interlude()
		d.say("read %s", siteOf(machine))
		d.say("write %s keys=30", siteOf(machine))
	}
}
