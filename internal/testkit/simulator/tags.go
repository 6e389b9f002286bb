package simulator

import (
	"fmt"
	"slices"
	"time"
)

const (
	// tagCount tags of pagesOfTag pages are flushed in one act, tagsAtOnce at a time.
	tagCount   = 300
	pagesOfTag = 2
	tagsAtOnce = 5

	// flushTag deletes the pages of a tag whose set it has not declared, and returns how many the set names.
	flushTag = "local pages = redis.call('smembers', ARGV[1]) for _, page in ipairs(pages) do redis.call('del', page) end return #pages"
)

// addTags lets every twentieth seed end with the flush of tags. Like addLua, it draws nothing.
func (d *author) addTags(seed uint64) {
	if seed%20 == 13 {
		d.say("wait settled")
		d.say("untag a")
	}
}

// untag stops a node of a calm site, and flushes tags by a script while its slots move. A full cache may have evicted a
// tag's set. But if that is still there in the end, the flush must have seen it, and its pages must be gone.
func (w *world) untag(a Act) bool {
	leaver := w.entry(a.Words[:1])
	if leaver == nil {
		return false
	}

	w.mu.Lock()
	calm := w.calm(leaver.machine.site) && len(w.faults.cuts) == 0
	others := slices.DeleteFunc(leaver.machine.site.running(), func(p *process) bool { return p == leaver })
	w.mu.Unlock()
	if !calm || len(others) == 0 {
		return false
	}

	entry := others[0]
	prefix := time.Now().UnixNano()
	var stores, flushes, looks []*call
	for i := range tagCount {
		tag := fmt.Sprintf("{tag%d-%d}", prefix, i)
		keys := []string{tag}
		for page := range pagesOfTag {
			keys = append(keys, fmt.Sprint(tag, page))
			stores = append(stores, &call{args: []string{"SET", keys[1+page], "old", "EX", "300"}})
		}

		stores = append(stores, &call{args: append([]string{"SADD"}, keys...)})
		flushes = append(flushes, &call{args: []string{"EVAL", flushTag, "1", tag + "declared", tag}})
		looks = append(looks, &call{args: append([]string{"DEL"}, keys...)})
	}
	w.route(entry, stores)

	w.term(Act{Words: []string{leaver.machine.name}})
	for some := range slices.Chunk(flushes, tagsAtOnce) {
		w.route(entry, some)
		pass(20 * time.Millisecond)
	}
	w.wait(Act{Words: []string{"stopped"}})
	w.route(entry, looks)

	w.mu.Lock()
	defer w.mu.Unlock()

	for i, flush := range flushes {
		if flush.ok() && looks[i].ok() && looks[i].reply.Int > pagesOfTag {
			w.report("old", "the flush of %s has seen %d pages, and has left them all", flush.args[4], flush.reply.Int)
		}
	}

	return true
}
