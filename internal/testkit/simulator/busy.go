package simulator

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
)

// Clients that go on while nodes crash and slots move, and those that wait for their copies.

const (
	// busyEvery is the pause between two rounds of the act busy.
	busyEvery = 60 * time.Millisecond
	// waitMillis is the timeout of WAIT, which ends before callWait.
	waitMillis = "2500"
)

// besideClients are the acts during which busy clients go on. Any other ends them first, so that two
// clients never race on a key.
var besideClients = []string{"start", "term", "save", "restart", "drain", "forget", "kill", "pin", "unpin", "weigh", "cut", "freeze", "lag", "slow", "heal", "wait"}

// busy starts an application that works while the next acts are played.
func (w *world) busy(a Act) bool {
	if w.entry(a.Words) == nil {
		return false
	}

	ctx, cancel := context.WithTimeout(context.Background(), w.duration(a.Options["for"], time.Second))
	done := make(chan struct{})
	w.endBusy = func() {
		cancel()
		<-done
	}

	w.tasks.Go(func() { // ends with ctx
		defer close(done)
		for goOn := true; goOn; goOn = await.Sleep(ctx, busyEvery) {
			w.busyRound(a)
		}
	})
	return true
}

func (w *world) busyRound(a Act) {
	entry := w.entry(a.Words)
	if entry == nil {
		return
	}

	w.store(entry, w.some(2), w.changeOf)
	w.each(entry, w.some(1), deleteOf)
	w.renewAt(entry, w.some(1))
	w.each(entry, w.some(4), getOf)

	if a.Options["confirm"] == "yes" {
		w.confirm(a)
	}
}

// confirm sends WAIT to nodes, for all copies that they can have.
func (w *world) confirm(a Act) (done bool) {
	for _, p := range w.responsive(a.Words) {
		w.mu.Lock()
		holders := w.holders(p.machine.site)
		w.mu.Unlock()
		if p.trial || holders < 1 {
			continue
		}

		wait := w.ask(p, "WAIT", strconv.Itoa(holders), waitMillis)
		if !wait.ok() {
			continue
		}

		done = true
		w.mu.Lock()
		w.note("WAIT on %s: %d", p, wait.reply.Int)
		w.observe()
		w.noteWait(wait)
		w.mu.Unlock()
	}
	return done
}

// edit writes a part of every collection, and counts every counter on.
func (w *world) edit(a Act) bool {
	entry := w.entry(a.Words)
	if entry == nil {
		return false
	}

	hasNoParts := func(k *key) bool { return !k.isCollection() && k.use != useCounter }
	w.store(entry, slices.DeleteFunc(slices.Clone(w.keys), hasNoParts), w.changeOf)
	return true
}
