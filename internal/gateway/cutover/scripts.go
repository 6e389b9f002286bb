package cutover

import (
	"bytes"
	"crypto/sha1"
	"encoding/hex"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/ringcache/ringcache/internal/gateway/proxy"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// A client may send a script once and call it by its digest ever after. So the proxy gives both
// sides the scripts that it has seen, and warns of those of which it knows only the digest.

// maxScripts and maxScriptBytes bound what is remembered; further scripts are not looked at. SCRIPT LOAD
// has twice that room, so that EVAL cannot take it all.
const maxScripts, maxScriptBytes = 1024, 8 << 20

// unaskedShare is the part of those limits, as a divisor, up to which scripts of EVAL are shared before anybody
// has called them by their digests. Sharing loads them, so a flood would push the loaded ones out.
const unaskedShare = 4

type scriptCache struct {
	mu       sync.Mutex
	byDigest map[string]script
	bytes    int
}

type script struct {
	source  []byte   // nil if only the digest was seen
	foreign []string // the commands that it calls and ring-cache lacks
	write   string   // one that it calls and that writes
	leaves  string   // one by which it reaches another database
	wanted  bool     // both sides are to get it
	shared  bool     // both sides have got it
}

var scriptCall = regexp.MustCompile(`(?:redis|server)\.p?call\s*\(\s*['"]([\w.]{1,64})['"]`)

func readScript(source []byte) script {
	s := script{source: bytes.Clone(source)}
	for _, call := range scriptCall.FindAllSubmatch(source, -1) {
		name := strings.ToUpper(string(call[1]))
		switch spec := command.Lookup(call[1]); {
		case spec == nil && !slices.Contains(s.foreign, name):
			s.foreign = append(s.foreign, name)
		case spec != nil && (spec.ID == command.Select || spec.ID == command.Move):
			s.leaves = name
		case spec != nil && spec.Flags.Has(command.Write):
			s.write = name
		}
	}
	return s
}

// see returns what is known of a script. source may be nil.
func (c *scriptCache) see(digest string, source []byte, loaded bool) script {
	c.mu.Lock()
	defer c.mu.Unlock()

	room := 1
	if loaded {
		room = 2
	}
	s, known := c.byDigest[digest]
	if !known && len(c.byDigest) >= room*maxScripts {
		return s
	}

	wanted := s.wanted || loaded || source == nil || (len(c.byDigest) < maxScripts/unaskedShare && c.bytes < maxScriptBytes/unaskedShare)
	if s.source == nil && source != nil {
		if c.bytes+len(source) > room*maxScriptBytes {
			return s
		}
		s = readScript(source)
		c.bytes += len(source)
	}

	s.wanted = wanted
	c.byDigest[digest] = s
	return s
}

func (c *scriptCache) flush() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.byDigest)
	c.bytes = 0
}

func (p *Plan) observeScript(c proxy.Command) {
	bySource := func(source []byte) script {
		digest := sha1.Sum(source)
		return p.scripts.see(hex.EncodeToString(digest[:]), source, c.Spec.ID == command.ScriptLoad)
	}
	var s script
	switch c.Spec.ID {
	case command.ScriptFlush:
		p.scripts.flush()
		return
	case command.ScriptLoad:
		bySource(c.Args[2])
		return
	case command.Eval, command.EvalRO:
		s = bySource(c.Args[1])
	default:
		if len(c.Args[1]) == 2*sha1.Size {
			s = p.scripts.see(strings.ToLower(string(c.Args[1])), nil, false)
		}
	}
	for _, name := range s.foreign {
		p.forecast.note(finding{scriptCalls, name}, firstKey(c))
	}
	if s.leaves != "" {
		p.forecast.note(finding{scriptSelects, s.leaves}, s.source)
	}
	if s.write != "" && string(c.Args[2]) == "0" {
		p.forecast.note(finding{scriptHidesKeys, s.write}, s.source)
	}
}

// unshared returns the commands that load the scripts which a side may lack, and counts them as
// shared. It also returns the digests whose scripts are not known.
func (c *scriptCache) unshared(loading bool) (loads []proxy.Command, unknown [][]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for digest, s := range c.byDigest {
		switch {
		case s.source == nil:
			unknown = append(unknown, []byte(digest))
		case loading && s.wanted && !s.shared:
			loads = append(loads, newCommand([]byte("SCRIPT"), []byte("LOAD"), s.source))
			s.shared = true
			c.byDigest[digest] = s
		}
	}
	return loads, unknown
}

// shareScripts tries each script once: after a failure its clients get NOSCRIPT, as after a restart
// of a server. It returns the digests whose scripts are not known.
func (p *Plan) shareScripts(do proxy.Do) (unknown [][]byte) {
	_, direct := p.Route()
	loads, unknown := p.scripts.unshared(!direct)
	if len(loads) > 0 {
		do(proxy.New, loads)
		do(proxy.Old, loads)
	}
	return unknown
}

// unknownScripts warns of the scripts that clients call by their digests and the cluster lacks.
func (p *Plan) unknownScripts(do proxy.Do) []controlapi.Hazard {
	digests := p.shareScripts(do)
	if len(digests) == 0 {
		return nil
	}
	question := newCommand(append([][]byte{[]byte("SCRIPT"), []byte("EXISTS")}, digests...)...)
	h := controlapi.Hazard{Step: writesNew, Text: "scripts that were loaded past the proxies will answer NOSCRIPT; most clients then load them again, " +
		"and SCRIPT FLUSH through each proxy makes them do it now"}
	for i, v := range do(proxy.New, []proxy.Command{question})[0].Elems {
		if v.Kind == resp.Integer && v.Int == 0 && i < len(digests) {
			h.Count, h.Example = h.Count+1, string(digests[i])
		}
	}
	if h.Count == 0 {
		return nil
	}
	return []controlapi.Hazard{h}
}
