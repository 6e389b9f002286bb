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

// Compressors returns on how many cores a node compresses. Half of them stay for requests. Each compressor
// needs an encoder in every dictionary, and a quarter of the memory must still hold 64 dictionaries.
func Compressors(cores int, maxMemory int64) int {
	const most, memoryOfEach = 4, 4 * 64 * dictionaryMemory

	return max(1, min(cores/2, int(maxMemory/memoryOfEach), most))
}

// Codec is package dictcodec as an engine.Codec.
type Codec struct {
	// Encoders is how many values a dictionary compresses at once; 0 = one.
	Encoders int
	// Book, if not nil, is told what a training is about to allocate.
	Book func(bytes int64) (giveBack func())
}

// Train implements engine.Codec.
func (c Codec) Train(samples [][]byte) (engine.Dictionary, error) {
	if c.Book != nil {
		giveBack := c.Book(trainingFactor * totalSize(samples))
		defer giveBack()
	}
	return c.adapt(dictcodec.Train(samples))
}

// Load implements engine.Codec.
func (c Codec) Load(stored []byte) (engine.Dictionary, error) { return c.adapt(dictcodec.Load(stored)) }

type dictionary struct {
	*dictcodec.Dictionary
	encoders int
}

func (d dictionary) Memory() int { return d.encoders * dictionaryMemory }

func (c Codec) adapt(d *dictcodec.Dictionary, err error) (engine.Dictionary, error) {
	if err != nil {
		return nil, err
	}

	encoders := max(c.Encoders, 1)
	d.SetEncoders(encoders)
	return dictionary{d, encoders}, nil
}

func totalSize(values [][]byte) (sum int64) {
	for _, v := range values {
		sum += int64(len(v))
	}
	return sum
}
