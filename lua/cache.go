package lua

import (
	"container/list"
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/storage/exec"
	vm "github.com/ringcache/ringcache/internal/storage/luavm"
)

const (
	chunkName = "@user_script"
	// Sources above largeSource are compiled one at a time: a syntax tree can take
	// a hundred times the memory of its text.
	largeSource = 8 << 10
	loadTimeout = 10 * time.Second
)

type digest [sha1.Size]byte

// parseDigest returns zeros, which name no script, for anything but 40 hex digits.
func parseDigest(text []byte) (d digest) {
	if len(text) == hex.EncodedLen(len(d)) {
		if _, err := hex.Decode(d[:], text); err == nil {
			return d
		}
	}
	return digest{}
}

// kept is a compiled script. Nothing above trials changes.
type kept struct {
	shebang
	digest digest
	sha    string // the digest in hexadecimal digits
	source string
	code   int // bytes, compiled
	main   vm.Value
	trials record
	shelf  *shelf       // guarded by Engine.mu
	offer  uint64       // its number among the offers; likewise
	era    atomic.Int64 // in which it was last put on offer
	ended  atomic.Int64 // runs that were stopped
}

// refusal returns the error if the script's flags forbid this execution.
func (k *kept) refusal(r *exec.Script) string {
	switch {
	case k.noCluster && r.Clustered():
		return "ERR Can not run script on cluster, 'no-cluster' flag is set."
	case k.declared && !k.noWrites && r.ReadOnly:
		return "ERR Can not execute a script with write flag using *_ro command."
	}
	return ""
}

// shebang is what the first line of a script declares: #!lua flags=...
type shebang struct{ declared, noWrites, noCluster bool }

// cutShebang returns the source with an empty line in place of the shebang.
func cutShebang(source string) (flags shebang, body string, err error) {
	flags.declared = strings.HasPrefix(source, "#!")
	if !flags.declared {
		return flags, source, nil
	}
	line, _, ok := strings.Cut(source, "\n")
	if !ok {
		return flags, "", exec.ShebangError("Invalid script shebang")
	}
	if strings.Count(line, `"`)%2 != 0 || strings.Count(line, "'")%2 != 0 {
		return flags, "", exec.ShebangError("Invalid engine in script shebang")
	}
	words := strings.Fields(strings.NewReplacer(`"`, "", "'", "").Replace(line))
	if words[0] != "#!lua" {
		return flags, "", exec.ShebangError("Unexpected engine in script shebang: " + words[0])
	}
	for _, word := range words[1:] {
		names, ok := strings.CutPrefix(word, "flags=")
		if !ok {
			return flags, "", exec.ShebangError("Unknown lua shebang option: " + word)
		}
		if names == "" {
			continue
		}
		for name := range strings.SplitSeq(names, ",") {
			switch name {
			case "no-writes":
				flags.noWrites = true
			case "no-cluster":
				flags.noCluster = true
			case "allow-oom", "allow-stale", "allow-cross-slot-keys":
			default:
				return flags, "", exec.ShebangError("Unexpected flag in script shebang: " + name)
			}
		}
	}
	return flags, source[len(line):], nil
}

// Load compiles a script and keeps it. It returns its SHA-1 in hexadecimal
// digits.
func (e *Engine) Load(source []byte) (string, error) {
	k, err := e.load(source, loadTimeout, &e.loaded)
	if err != nil {
		return "", err
	}
	return k.sha, nil
}

// Compile prepares a script that EVAL is about to run. Unlike Load, it displaces no loaded script.
func (e *Engine) Compile(source []byte) {
	_, _ = e.load(source, loadTimeout, &e.evaled) // Run reports it
}

// load keeps a script that a client has sent.
func (e *Engine) load(source []byte, timeout time.Duration, on *shelf) (*kept, error) {
	k, err := e.compile(source, timeout)
	if err == nil {
		e.keep(k, on)
	}
	return k, err
}

// compile finds or makes the compiled form. It waits at most timeout for its turn.
func (e *Engine) compile(source []byte, timeout time.Duration) (*kept, error) {
	if len(source) > MaxSource {
		return nil, fmt.Errorf("the script is %d bytes, limit %d", len(source), MaxSource)
	}
	sum := sha1.Sum(source)
	k := e.find(sum)
	if k == nil && len(source) > largeSource {
		select {
		case e.compiling <- struct{}{}:
			defer func() { <-e.compiling }()
		case <-time.After(timeout):
			return nil, fmt.Errorf("waited %v for other large scripts to compile; try again", timeout)
		}
		k = e.find(sum)
	}
	if k != nil {
		return k, nil
	}
	text := string(source)
	flags, body, err := cutShebang(strings.TrimPrefix(text, "\ufeff"))
	if err != nil {
		return nil, err
	}
	proto, err := vm.Compile(body, chunkName)
	if err != nil {
		return nil, err
	}
	return &kept{shebang: flags, digest: sum, sha: hex.EncodeToString(sum[:]), source: text, code: proto.Size(), main: proto.Main()}, nil
}

// shelf is the scripts that came in one way. A client that sends EVAL has the source at hand. One that has
// loaded a script may call it in a transaction, where it cannot make up for NOSCRIPT.
type shelf struct {
	recent list.List // of *kept, the last used first
	bytes  int       // of their sources
	code   int       // of their compiled form
}

// evalShare is the part of the limits, as a divisor, that EVAL has even if loaded scripts fill them.
const evalShare = 8

// overfull tells whether shelves together exceed a part of the limits.
func overfull(share int, shelves ...*shelf) bool {
	var scripts, bytes, code int
	for _, s := range shelves {
		scripts += s.recent.Len()
		bytes += s.bytes
		code += s.code
	}

	return scripts > MaxScripts/share || bytes > MaxKept/share || code > maxKeptCode/share
}

func (e *Engine) keep(k *kept, on *shelf) {
	e.mu.Lock()
	defer e.mu.Unlock()

	e.shelve(k, on)
}

// shelve puts a script on a shelf, and on offer. A loaded one stays where it is. mu is held.
func (e *Engine) shelve(k *kept, on *shelf) {
	if at := e.scripts[k.digest]; at != nil {
		if was := at.Value.(*kept); was.shelf == on || was.shelf == &e.loaded {
			if !e.isOffered(was) {
				e.putOnOffer(was)
			}
			return
		}
		e.forget(at)
	}

	e.changes.Add(1)
	e.putOnOffer(k)
	k.shelf = on
	e.scripts[k.digest] = on.recent.PushFront(k)
	on.bytes += len(k.source)
	on.code += k.code

	for overfull(1, &e.loaded) {
		e.forget(e.loaded.recent.Back())
	}
	for overfull(1, &e.loaded, &e.evaled) && overfull(evalShare, &e.evaled) {
		e.forget(e.evaled.recent.Back())
	}
}

// forget removes a script. mu is held.
func (e *Engine) forget(at *list.Element) {
	k := at.Value.(*kept)
	delete(e.scripts, k.digest)
	k.shelf.recent.Remove(at)
	k.shelf.bytes -= len(k.source)
	k.shelf.code -= k.code
}

// find returns a kept script and notes that it was used.
func (e *Engine) find(d digest) *kept {
	e.mu.Lock()
	defer e.mu.Unlock()
	at := e.scripts[d]
	if at == nil {
		return nil
	}
	k := at.Value.(*kept)
	k.shelf.recent.MoveToFront(at)
	return k
}

// Kept returns how many scripts are kept and the bytes of their sources.
func (e *Engine) Kept() (scripts int, bytes int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return len(e.scripts), int64(e.loaded.bytes + e.evaled.bytes)
}

// Exists tells whether a script is kept; it counts as no use.
func (e *Engine) Exists(sha []byte) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.scripts[parseDigest(sha)] != nil
}

// Flush forgets all scripts.
func (e *Engine) Flush() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.changes.Add(1)
	clear(e.scripts)
	e.loaded = shelf{}
	e.evaled = shelf{}
	e.era.Add(1)
	e.changed()
}
