package missreason

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// sentences has the text and the advice for a cause, or for a cause with its reason or certainty.
var sentences = map[[2]string][2]string{
	{controlapi.WhyPresent}: {"The key is present on {node}, with a {type} of {size} bytes.",
		"If a client misses it, check the exact key that it sends, with any prefix."},
	{controlapi.WhyWithheld}: {"{node} has the key from a warm file, but withholds it: a node that has not come back may have changed it.",
		"Start the missing node with its data directory, or see `ringcache cluster trust --help`."},
	{controlapi.WhyNeverWritten}: {"The key has not been written since the start at {since}.",
		"If it is older, it was lost in that restart. Otherwise check the writer's exact key, its errors, and that it uses this cache."},
	{controlapi.WhyExpired}:                          {"The key expired {when}.", "If that is too early, check the TTL that its writer sets."},
	{controlapi.WhyEvicted}:                          {"The key was evicted from {node} {when}, because memory was full.", "Raise max-memory or add a node."},
	{controlapi.WhyDeleted}:                          {"A client deleted or renamed the key {when}.", "A collection is also gone once its last element was removed."},
	{controlapi.WhyFlushed}:                          {"FLUSHALL or FLUSHDB removed the key from {node} {when}."},
	{controlapi.WhyFlushed, controlapi.SurePossible}: {"If the key existed then, FLUSHALL or FLUSHDB removed it from {node} {when}."},
	{controlapi.WhyRefused, tooLarge}: {"A write of the key was refused {when}, because it was too large.",
		"Raise max-value with `ringcache cluster max-value`, or max-collection for a whole collection, or store it in parts."},
	{controlapi.WhyRefused, noMemory}: {"A write of the key was refused {when}, because {node} had no memory for it.",
		"Raise max-memory, or choose a policy that evicts."},
	{controlapi.WhyLost}:         {"If the key existed then, it was lost with {node} {when}.", "Only entries with a replica outlive their node; see the setting replicas."},
	{controlapi.WhyLost, copied}: {"Replicas took the place of {node} {when}. If the key existed then, it had no replica and was lost."},
	{controlapi.WhyDropped}:      {"The key is among entries that {node} dropped {when}: {dropped}."},
	{controlapi.WhyUnknown}:      {"The key was never written, or it left before {since}, where the records end.{mostly}"},
	{controlapi.WhyUnknown, noOwner}: {"No node that answers serves the key's slot. Its owner is down, or is taking the slot over.",
		"See `ringcache cluster status`."},
	{controlapi.WhyUnknown, moving}: {"The key's slot is moving. If the key exists, it is on its way to the new owner.",
		"Ask again, or use EXISTS, which waits for it."},
}

// describe puts an answer into English.
func describe(w *controlapi.Why) (text, advice string) {
	s := cmp.Or(sentences[[2]string{w.Cause, w.Sure}], sentences[[2]string{w.Cause, w.Reason}], sentences[[2]string{w.Cause}])
	when, dropped, mostly := "at "+clock(w.At), w.Reason, ""
	if w.At == 0 {
		when = "no later than " + clock(w.Since)
	}
	for r := range handoff.Redundant {
		if name, meaning := r.Explain(); name == w.Reason {
			dropped = meaning
		}
	}
	if w.Reason != "" {
		mostly = " The usual cause until then: " + w.Reason + "."
	}
	return strings.NewReplacer("{node}", cmp.Or(w.Node, "a node"), "{type}", cmp.Or(w.Type, "value"), "{size}", fmt.Sprint(w.Size), "{since}", clock(w.Since),
		"{when}", when, "{dropped}", dropped, "{mostly}", mostly).Replace(s[0]), s[1]
}

func clock(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.DateTime + " MST") }
