package exec

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/storage/dictcodec"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// zstdCodec is the node's codec for an engine that is too small to pay for a dictionary.
type zstdCodec struct{ engine.Codec }

type zstdDictionary struct{ *dictcodec.Dictionary }

func (zstdDictionary) Memory() int { return 1 }

func (zstdCodec) Train(samples [][]byte) (engine.Dictionary, error) {
	d, err := dictcodec.Train(samples)
	return zstdDictionary{d}, err
}

// Each element that goes cuts a match of the dictionary in two, so the stored value grows.
func TestRemovalsFromCompressedCollectionsFailedInAFullNode(t *testing.T) {
	const limit = 256 << 10
	rules := &engine.CompressRules{Names: []string{"*"}, Match: func(engine.DB, []byte) int { return 0 }}

	for add, remove := range map[string]string{"HSET": "HDEL k%d %d", "SADD": "SREM k%d %d", "ZADD": "ZREM k%d element-%d", "RPUSH": "LREM k%d 1 %d"} {
		l := newLocal(t, engine.Options{MaxBytes: limit, Shards: 1, Policy: "noeviction", Codec: zstdCodec{}, CompressRules: rules})
		random := rand.New(rand.NewPCG(1, 2))
		var elements strings.Builder
		for i := range 20 {
			fmt.Fprintf(&elements, " %d element-%d", i, i)
		}

		keys := 0
		for l.line(fmt.Sprintf("%s k%d%s 99 %x", add, keys, &elements, random.Uint64()))[0] == ':' {
			keys++
			for l.eng.Compress() {
			}
		}
		if keys*elements.Len() < 2*limit {
			t.Fatalf("%s: only %d keys fit", add, keys)
		}

		for _, element := range []int{5, 12} {
			for _, key := range random.Perm(keys) {
				if got := l.line(fmt.Sprintf(remove, key, element)); string(got) != ":1\r\n" {
					t.Fatalf("%s: %q", remove, got)
				}
			}
		}
		t.Logf("%s: %d keys take %d bytes", add, keys, l.eng.Stats().Bytes)
	}
}
