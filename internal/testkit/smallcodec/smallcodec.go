// Package smallcodec owns compression for the nodes of test clusters, which have a few megabytes. It is the
// real codec, but its dictionaries claim so little memory that such nodes can afford them. It never sets a
// cluster's shared rules. Any goroutine may use it.
package smallcodec

import (
	"github.com/ringcache/ringcache/internal/storage/dictcodec"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

const (
	dictionaryMemory = 32 << 10
	// maxSamples keeps a training short.
	maxSamples = 40
)

// Enable gives an engine the codec, and a rule for all keys.
func Enable(o *engine.Options, eager bool) {
	o.Codec = codec{}
	o.CompressRules = &engine.CompressRules{Names: []string{"*"}, Match: func(engine.DB, []byte) int { return 0 }, Eager: eager}
}

// Entries counts the compressed entries of an engine.
func Entries(e *engine.Engine) (n int) {
	for _, rule := range e.CompressStats().Rules {
		n += int(rule.Entries)
	}
	return n
}

type codec struct{}

func (codec) Train(samples [][]byte) (engine.Dictionary, error) {
	d, err := dictcodec.Train(samples[:min(len(samples), maxSamples)])
	return dictionary{d}, err
}

func (codec) Load(stored []byte) (engine.Dictionary, error) {
	d, err := dictcodec.Load(stored)
	return dictionary{d}, err
}

type dictionary struct{ *dictcodec.Dictionary }

func (dictionary) Memory() int { return dictionaryMemory }
