package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/redis/go-redis/v9"
)

const (
	// storeBatch bounds the bytes of one pipeline of a preparation, and storeDepth its commands.
	storeBatch = 2 << 20
	storeDepth = 500

	fillerSize = 16 << 10
	// crumbSize is that of the values which take the last bytes of a node that does not evict.
	crumbSize = 200
)

// noise does not compress.
var noise = func() []byte {
	bytes := make([]byte, maxValueSize)
	_, _ = rand.NewChaCha8([32]byte{}).Read(bytes) // it never fails

	return bytes
}()

// valueOf returns so many bytes that belong to one key. They must be more than its name.
func valueOf(key string, size int) string { return key + string(noise[len(key):size]) }

func isValueOf(key string, size int, value string) bool {
	return len(value) == size && value[:len(key)] == key && value[len(key):] == string(noise[len(key):size])
}

// store gives each key its own value of a size.
func store(ctx context.Context, client redis.UniversalClient, keys []string, size int) error {
	pipeline := client.Pipeline()

	for i, key := range keys {
		pipeline.Set(ctx, key, valueOf(key, size), lifetime)
		if pipeline.Len() < storeDepth && pipeline.Len()*size < storeBatch && i < len(keys)-1 {
			continue
		}

		if _, err := pipeline.Exec(ctx); err != nil {
			return fmt.Errorf("storing %s: %w", key, err)
		}
	}

	return nil
}

// populate stores the data of a case, and makes the nodes full if the place says so.
func (s *site) populate(ctx context.Context, storeData func() error) error {
	switch {
	case !s.full:
		return storeData()
	case s.evicts: // the data comes last, so that it stays
		return errors.Join(s.fillUntilEvictions(ctx), storeData())
	default:
		return errors.Join(storeData(), s.fillUntilRefusals(ctx, fillerSize), s.fillUntilRefusals(ctx, crumbSize))
	}
}

func (s *site) fillUntilEvictions(ctx context.Context) error {
	owners := max(len(s.owners.Owners()), 1)
	keys := make([]string, owners*nodeMemory/fillerSize*9/8)
	for i := range keys {
		keys[i] = fmt.Sprint("filler:", i)
	}

	return store(ctx, s.direct, keys, fillerSize)
}

// fillUntilRefusals ends with the first pipeline of which no node takes anything.
func (s *site) fillUntilRefusals(ctx context.Context, size int) error {
	const depth = 100

	for number := 0; ; {
		pipeline := s.direct.Pipeline()
		for range depth {
			pipeline.Set(ctx, fmt.Sprint("filler:", size, ":", number), noise[:size], 0)
			number++
		}

		replies, _ := pipeline.Exec(ctx) // each has its own error
		refused := 0
		for _, reply := range replies {
			if isOutOfMemory(reply.Err()) {
				refused++
			} else if reply.Err() != nil {
				return fmt.Errorf("filling: %w", reply.Err())
			}
		}

		if refused == depth {
			return nil
		}
	}
}
