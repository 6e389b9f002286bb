package dictcodec

import (
	"bytes"
	"container/heap"
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"slices"

	"github.com/klauspost/compress/zstd"
)

// Train reads no more than this. Of a longer value it reads the beginning, so that even the largest
// values make enough samples.
const (
	MaxSamples     = 1000
	MaxSampleBytes = 1 << 20
	MaxSampleSize  = 16 << 10
)

const (
	gramSize = 8
	// minSharing is how many samples must contain a gram before it may enter a dictionary. A dictionary
	// outlives its samples, so it must not keep what belongs to one of them, such as a token.
	minSharing = 8

	// stretchCost is added to the length of each stretch. It favours long ones, which give a value fewer
	// and longer matches: serialised rows come out 5 to 8 % smaller.
	stretchCost = 512

	maxStretch = 1024
	maxHistory = MaxStored - 1024 // the rest is for zstd's tables
)

// Train returns a dictionary for values like the samples. If they have nothing in common, it still
// compresses what repeats within a value. The result depends only on the samples, which it does not keep.
func Train(samples [][]byte) (*Dictionary, error) {
	samples = withinLimits(samples)
	if len(samples) == 0 {
		return nil, errors.New("there are no values to train a dictionary on")
	}

	history := chooseHistory(samples, sharedGrams(samples))
	tables, err := zstd.BuildDict(zstd.BuildDictOptions{ID: dictionaryID, Level: zstd.SpeedFastest, Offsets: [3]int{1, 4, 8},
		History: history, Contents: append(samples, everyByteTwice())})
	if err != nil {
		return nil, fmt.Errorf("training a dictionary on %d values: %w", len(samples), err)
	}
	return Load(seal(tables))
}

func withinLimits(samples [][]byte) (kept [][]byte) {
	total := 0
	for _, s := range samples {
		s = s[:min(len(s), MaxSampleSize)]
		total += len(s)
		if len(kept) == MaxSamples || total > MaxSampleBytes {
			break
		}
		kept = append(kept, s)
	}
	return kept
}

// everyByteTwice returns a sample with literals and a match. BuildDict fails without either, as it
// would for identical and for random values. It also gives a Huffman code to bytes that no sample has.
func everyByteTwice() []byte {
	sample := make([]byte, 2*256)
	for i := range sample {
		sample[i] = byte(i)
	}
	return sample
}

// grams maps eight bytes to the samples that contain them.
type grams map[uint64]sharing

type sharing struct {
	samples uint16
	last    uint16 // the number of the last such sample, from 1
}

func gramAt(text []byte, i int) uint64 { return binary.LittleEndian.Uint64(text[i:]) }

// sharedGrams returns the grams that at least minSharing samples contain. Most grams occur once, and
// a map of them all would take 30 MB. So a table of counters, which can only overestimate, sifts them first.
func sharedGrams(samples [][]byte) grams {
	total := 0
	for _, s := range samples {
		total += len(s)
	}

	width := bits.Len(uint(total / 2))
	counters := make([]uint8, 1<<width)
	counter := func(gram uint64) *uint8 { return &counters[(gram*0x9e3779b97f4a7c15)>>(64-width)] }
	for _, s := range samples {
		for i := range len(s) - gramSize + 1 {
			c := counter(gramAt(s, i))
			*c = min(*c+1, minSharing)
		}
	}

	shared := grams{}
	for n, s := range samples {
		for i := range len(s) - gramSize + 1 {
			gram := gramAt(s, i)
			if *counter(gram) < minSharing {
				continue
			}
			if seen := shared[gram]; int(seen.last) != n+1 {
				shared[gram] = sharing{samples: seen.samples + 1, last: uint16(n + 1)}
			}
		}
	}

	for gram, seen := range shared {
		if seen.samples < minSharing {
			delete(shared, gram)
		}
	}
	return shared
}

// worth returns how often the samples use a text's grams, for each byte that the text takes.
func (g grams) worth(text []byte) float64 {
	sum := 0
	for i := range len(text) - gramSize + 1 {
		sum += int(g[gramAt(text, i)].samples)
	}
	return float64(sum) / float64(len(text)+stretchCost)
}

// stretch is a part of a sample that consists of shared grams only.
type stretch struct {
	text  []byte
	worth float64 // when it was last computed; it only falls
}

// stretches is a heap with the worthiest on top.
type stretches []stretch

func (s stretches) Len() int           { return len(s) }
func (s stretches) Less(i, j int) bool { return s[i].worth > s[j].worth }
func (s stretches) Swap(i, j int)      { s[i], s[j] = s[j], s[i] }
func (s *stretches) Push(x any)        { *s = append(*s, x.(stretch)) }

func (s *stretches) Pop() any {
	*s = (*s)[:len(*s)-1]
	return nil
}

func findStretches(samples [][]byte, shared grams) (found stretches) {
	for _, s := range samples {
		for start := 0; start+gramSize <= len(s); start++ {
			end := start
			for end+gramSize <= len(s) && end-start < maxStretch && shared[gramAt(s, end)].samples > 0 {
				end++
			}

			if end > start {
				text := s[start : end+gramSize-1]
				found = append(found, stretch{text, shared.worth(text)})
				start = end - 1
			}
		}
	}
	return found
}

// chooseHistory returns the text of a dictionary. It takes the worthiest stretch again and again, and
// removes its grams from shared, so that a similar stretch is worth only what it adds.
func chooseHistory(samples [][]byte, shared grams) []byte {
	candidates := findStretches(samples, shared)
	heap.Init(&candidates)

	var chosen [][]byte
	room := maxHistory - gramSize
	for len(candidates) > 0 && candidates[0].worth > 0 && len(candidates[0].text) <= room {
		best := candidates[0]
		if now := shared.worth(best.text); now < best.worth {
			candidates[0].worth = now
			heap.Fix(&candidates, 0)
			continue
		}

		heap.Pop(&candidates)
		chosen = append(chosen, best.text)
		room -= len(best.text)
		for i := range len(best.text) - gramSize + 1 {
			delete(shared, gramAt(best.text, i))
		}
	}

	// zstd needs eight bytes at least. The worthiest stretches go last, where offsets are shortest.
	chosen = append(chosen, make([]byte, gramSize))
	slices.Reverse(chosen)
	return bytes.Join(chosen, nil)
}
