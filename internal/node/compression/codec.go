package compression

import (
	"github.com/ringcache/ringcache/internal/storage/dictcodec"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

const (
	// dictionaryMemory is what a dictionary takes of the Go heap, with its encoder and a decoder.
	dictionaryMemory = 1 << 20
	// trainingFactor is how many times the size of its samples a training holds at its peak.
	trainingFactor = 6
)

// Codec is package dictcodec as an engine.Codec.
type Codec struct {
	// MakeRoom, if not nil, is told what a training is about to allocate.
	MakeRoom func(bytes int64)
}

// Train implements engine.Codec.
func (c Codec) Train(samples [][]byte) (engine.Dictionary, error) {
	if c.MakeRoom != nil {
		c.MakeRoom(trainingFactor * totalSize(samples))
	}
	return adapt(dictcodec.Train(samples))
}

// Load implements engine.Codec.
func (Codec) Load(stored []byte) (engine.Dictionary, error) { return adapt(dictcodec.Load(stored)) }

type dictionary struct{ *dictcodec.Dictionary }

func (dictionary) Memory() int { return dictionaryMemory }

func adapt(d *dictcodec.Dictionary, err error) (engine.Dictionary, error) {
	if err != nil {
		return nil, err
	}
	return dictionary{d}, nil
}

func totalSize(values [][]byte) (sum int64) {
	for _, v := range values {
		sum += int64(len(v))
	}
	return sum
}
