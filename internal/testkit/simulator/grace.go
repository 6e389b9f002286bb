package simulator

import (
	"cmp"
	"fmt"
	"strings"
	"sync"
	"time"
)

// The option grace. Its acts have keys of their own, in lots, and their check knows no excuses. So a
// script starves a site only when it must have heard of each revocation.

const (
	graceRule = "row:* collapse=100ms grace=1h when=outage"
	graceLots = 8
	lotKeys   = 12
	// Each round of reads leaves the probes to other keys.
	starveRounds = 3
	starveEvery  = 300 * time.Millisecond
)

func lotPrefix(lot int) string { return fmt.Sprintf("row:%d:", lot) }

// eachRow calls fn for all keys of all lots at once.
func eachRow(fn func(lot int, key string)) {
	var wg sync.WaitGroup
	for i := range graceLots * lotKeys {
		wg.Go(func() { fn(i/lotKeys, fmt.Sprint(lotPrefix(i/lotKeys), i)) }) // ends with its calls
	}
	wg.Wait()
}

// stock sets the rule, loads all lots, and lets them expire. Lot 0 has a counter beside each key.
func (w *world) stock(a Act) bool {
	entry := w.entry(a.Words)
	if entry == nil || !w.order(a.Words, func(*process) []string { return []string{"PROTECT", "SET", graceRule} }) {
		return false
	}

	w.revoked.Clear()
	eachRow(func(lot int, key string) {
		commands := []string{"DEL K", "GET K", "SET K row EX 1"}
		if lot == 0 {
			commands = append(commands, "GET K:b", "SET K:b 1 EX 1")
		}

		for _, command := range commands {
			w.follow(entry, 0, strings.Fields(strings.Replace(command, "K", key, 1))...)
		}
	})

	pass(2 * time.Second)
	return true
}

// declare declares an outage of the database, or ends it. A script ends one only while all nodes can hear that.
func (w *world) declare(a Act) bool {
	order := []string{"OUTAGE", "END"}
	span, err := time.ParseDuration(a.Words[1])
	if a.Words[1] != "end" {
		order = []string{"OUTAGE", "FOR", a.Words[1]}
	}

	confirmed := w.order(a.Words[:1], func(*process) []string { return order })

	// A declaration may count without its confirmation, but an end may not.
	until := time.Now().Add(span)
	if (err == nil && until.After(w.declaredUntil)) || (err != nil && confirmed) {
		w.declaredUntil = until
	}

	return confirmed
}

// revoke removes a lot by DEL or DELPREFIX, or all lots by a flush. With EXISTS and SCAN it only looks for what to
// delete, which just the nodes that are asked can know. What was not confirmed may stay.
func (w *world) revoke(a Act) bool {
	entry := w.entry(a.Words)
	if entry == nil {
		return false
	}

	chosen := w.number(a.Options["lot"], 1) % graceLots
	switch a.Options["by"] {
	case "flush":
		eachRow(func(_ int, key string) { w.revoked.Store(key, "a flush") })
		return w.flush(a)

	case "prefix":
		confirmed := w.purgeThrough(entry, 0, lotPrefix(chosen))
		eachRow(func(lot int, key string) {
			if lot == chosen && confirmed {
				w.revoked.Store(key, "DELPREFIX")
			}
		})

	case "scan":
		confirmed := true
		for _, p := range w.responsive(a.Words) {
			confirmed = w.ask(p, "SCAN", "0", "MATCH", lotPrefix(chosen)+"*").ok() && confirmed
		}

		eachRow(func(lot int, key string) {
			if lot == chosen && confirmed {
				w.revoked.Store(key, "SCAN")
			}
		})

	default:
		command := strings.ToUpper(cmp.Or(a.Options["by"], "del"))
		eachRow(func(lot int, key string) {
			if lot == chosen && w.follow(entry, 0, command, key).ok() {
				w.revoked.Store(key, command)
			}
		})
	}

	return true
}

// starve reads all lots while the database is down, so that nothing is stored.
func (w *world) starve(a Act) bool {
	entry := w.entry(a.Words)
	if entry == nil {
		return false
	}

	served := 0
	read := func(key, forbidden string) {
		if time.Now().After(w.declaredUntil) {
			forbidden = "a rule that waits for a declared outage"
		}

		c := w.follow(entry, 0, "GET", key)
		if !c.ok() || c.reply.IsNull() {
			return
		}

		w.mu.Lock()
		defer w.mu.Unlock()

		served++
		if forbidden != "" {
			w.report("old", "%s returns the expired value of %s in spite of %s", c.by, key, forbidden)
		}
	}

	for range starveRounds {
		eachRow(func(lot int, key string) {
			by, _ := w.revoked.LoadOrStore(key, "")
			read(key, by.(string))
			if lot == 0 {
				read(key+":b", "its use as a counter")
			}
		})
		pass(starveEvery)
	}

	w.mu.Lock()
	defer w.mu.Unlock()

	w.result.Counts["checked: expired values"] += served
	if served == 0 && a.Options["served"] == "yes" {
		w.report("lost", "no reader has got an expired value")
	}

	return true
}
