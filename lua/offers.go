package lua

import "github.com/ringcache/ringcache/internal/storage/exec"

// The nodes of a cluster give each other the scripts that their clients have sent. The methods in this
// file are for that, and only a node calls them.

var _ exec.SharedScripts = (*Engine)(nil)

// Era counts the flushes in the cluster.
func (e *Engine) Era() int64 { return e.era.Load() }

// BeginEra follows a flush on another node. The scripts still run here, but are no longer on offer.
func (e *Engine) BeginEra(era int64) {
	e.mu.Lock()
	defer e.mu.Unlock()

	e.era.Store(max(e.era.Load(), era))
}

// Watch has a function called whenever there is something to tell the other nodes.
func (e *Engine) Watch(changed func()) {
	e.mu.Lock()
	defer e.mu.Unlock()

	e.changed = changed
}

// Offered returns a script that other nodes may have; it counts as no use.
func (e *Engine) Offered(sha string) (exec.ScriptSource, bool) {
	e.mu.Lock()
	defer e.mu.Unlock()

	at := e.scripts[parseDigest([]byte(sha))]
	if at == nil || !e.isOffered(at.Value.(*kept)) {
		return exec.ScriptSource{}, false
	}
	return e.describe(at.Value.(*kept)), true
}

// OfferedAfter returns the scripts that are new since a count of offers, and the present count.
func (e *Engine) OfferedAfter(count uint64) ([]exec.ScriptSource, uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()

	if count == e.offers {
		return nil, count
	}

	var scripts []exec.ScriptSource
	for _, on := range []*shelf{&e.loaded, &e.evaled} {
		for at := on.recent.Back(); at != nil; at = at.Prev() {
			if k := at.Value.(*kept); k.offer > count && e.isOffered(k) {
				scripts = append(scripts, e.describe(k))
			}
		}
	}
	return scripts, e.offers
}

// Adopt keeps a script of another node, unless there has been a flush since that era.
func (e *Engine) Adopt(script exec.ScriptSource, era int64) {
	k, err := e.compile([]byte(script.Source), loadTimeout)
	if err != nil {
		return
	}

	on := &e.evaled
	if script.Loaded {
		on = &e.loaded
	}

	e.mu.Lock()
	defer e.mu.Unlock()

	if e.era.Load() == era {
		e.shelve(k, on)
	}
}

func (e *Engine) isOffered(k *kept) bool { return k.era.Load() == e.era.Load() }

// putOnOffer and describe are called with mu held.
func (e *Engine) putOnOffer(k *kept) {
	e.offers++
	k.offer = e.offers
	k.era.Store(e.era.Load())
	e.changed()
}

func (e *Engine) describe(k *kept) exec.ScriptSource {
	return exec.ScriptSource{SHA: k.sha, Source: k.source, Loaded: k.shelf == &e.loaded}
}
