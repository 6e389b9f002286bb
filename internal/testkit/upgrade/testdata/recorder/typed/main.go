// Command typed writes or checks the entries of typed caches, one of each form of the envelope.
// A release's SDK writes them for its record, and the present SDK must read them without a load.
//
//	typed write|check ADDRESS PASSWORD true|false
//
// The last word says whether the release has versions and tags.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/ringcache/ringcache/client"
)

const century = 100 * 365 * 24 * time.Hour

type row struct {
	ID   int
	Text string
}

type options = client.CacheOptions[int, row]

func main() {
	ctx, write := context.Background(), os.Args[1] == "write"
	c, err := client.Open(ctx, client.Options{Seeds: []string{os.Args[2]}, Password: os.Args[3], Timeout: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	long := strings.Repeat("0123456789", 500)
	rows := map[int]row{1: {1, "short"}, 2: {2, long}}
	forms := []options{
		{Name: "s2"},
		{Name: "zstd", Compression: client.Zstd},
		{Name: "parts", Compression: client.NoCompression, Chunk: true, MaxValue: 2048},
		{Name: "graced", StaleIfError: time.Hour},
	}
	if os.Args[4] == "true" {
		forms = append(forms, options{Name: "versioned", Version: "v2"},
			options{Name: "tagged", Tags: func(int) []string { return []string{"rows"} }})
	}
	for _, o := range forms {
		o.TTL, o.NegativeTTL = century, century
		o.Loader = client.LoaderFunc[int, row](func(_ context.Context, id int) (row, error) {
			r, found := rows[id]
			switch {
			case !write:
				return row{}, errors.New("the stored entry was not used")
			case !found:
				return row{}, client.ErrNotFound
			}
			return r, nil
		})
		cache, err := client.NewCache(c, o)
		if err != nil {
			log.Fatal(err)
		}
		for id := 1; id <= 3; id++ {
			want, exists := rows[id]
			got, err := cache.Get(ctx, id)
			if got != want || (err == nil) != exists || err != nil && !errors.Is(err, client.ErrNotFound) {
				log.Fatalf("%s:%d is %.40v, error %v", o.Name, id, got, err)
			}
		}
	}
	fmt.Println("ok")
}
