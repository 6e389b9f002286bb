// Command unsharded uses an unsharded cluster through the SDK of the source tree in which it is run.
//
//	unsharded PRIMARY PASSWORD
//
// It prints "stored" and reads a line, by which time the primary, its only seed, has been replaced. It ends with "ok".
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/ringcache/ringcache/client"
)

const rows = 200

var ctx = context.Background()

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func want(what string, got, wanted any) {
	if fmt.Sprint(got) != fmt.Sprint(wanted) {
		log.Panicf("%s: want %v, got %v", what, wanted, got)
	}
}

func await(what string, holds func() bool) {
	deadline := time.Now().Add(time.Minute)
	for range time.Tick(10 * time.Millisecond) {
		if holds() {
			return
		}
		if time.Now().After(deadline) {
			log.Panicf("want %s within a minute", what)
		}
	}
}

// application has keys in many of the slots that its SDK computes.
type application struct {
	plain, near *client.Client
	squares     *client.Cache[int, int]
	loaded      int
	ids         []int
	keys        []string
}

func open() *application {
	o := client.Options{Seeds: []string{os.Args[1]}, Password: os.Args[2], Timeout: time.Minute}
	a := &application{plain: must(client.Open(ctx, o))}
	o.Near = client.NearAll
	a.near = must(client.Open(ctx, o))

	a.squares = must(client.NewCache(a.plain, client.CacheOptions[int, int]{
		Name: "squares",
		TTL:  time.Hour,
		Tags: func(id int) []string { return []string{fmt.Sprint("rest", id%2)} },
		Loader: client.LoaderFunc[int, int](func(_ context.Context, id int) (int, error) {
			a.loaded++
			return id * id, nil
		}),
	}))

	for id := range rows {
		a.ids = append(a.ids, id)
		a.keys = append(a.keys, fmt.Sprint("key", id))
	}

	return a
}

func (a *application) store(value string) {
	items := map[string][]byte{}
	for _, key := range a.keys {
		items[key] = []byte(value)
	}

	check(a.plain.SetMany(ctx, items, time.Hour))
}

// readSquares returns how many had to be loaded.
func (a *application) readSquares() int {
	a.loaded = 0
	for _, id := range a.ids {
		want("a square", must(a.squares.Get(ctx, id)), id*id)
	}

	return a.loaded
}

// nearHas tells whether the near cache's client reads one value under all keys; "" is none.
func (a *application) nearHas(value string) bool {
	same := true
	for _, key := range a.keys {
		got, _ := a.near.Get(ctx, key)
		same = same && (string(got) == value)
	}

	return same
}

// change checks that the near cache hears of writes, though the node has another slot for them than the SDK.
func (a *application) change(from, to string) {
	hits := a.near.NearStats().Hits
	await("hits of the near cache", func() bool { return a.nearHas(from) && (a.near.NearStats().Hits >= hits+rows) })

	a.store(to)
	await("the near cache to follow", func() bool { return a.nearHas(to) })
}

func (a *application) combineKeys() {
	joined := must(a.plain.Do(ctx, "EVAL", "return redis.call('get', KEYS[1]) .. redis.call('get', KEYS[2]) .. redis.call('get', 'key3')", 2, "key1", "key2"))
	value := string(must(a.plain.Get(ctx, "key0")))
	want("a script on any keys", joined.Text(), value+value+value)
}

func main() {
	a := open()
	defer a.plain.Close()
	defer a.near.Close()

	a.store("first")
	a.change("first", "second")
	a.combineKeys()
	want("loads of an empty cache", a.readSquares(), rows)
	want("loads of a filled cache", a.readSquares(), 0)

	fmt.Println("stored")
	must(bufio.NewReader(os.Stdin).ReadString('\n'))

	want("keys after the failover", len(must(a.plain.GetMany(ctx, a.keys))), rows)
	want("loads after the failover", a.readSquares(), 0)
	a.change("second", "third")
	a.combineKeys()

	check(a.squares.InvalidateTags(ctx, "rest1"))
	want("loads after the invalidation of a tag", a.readSquares(), rows/2)

	must(a.plain.Do(ctx, "FLUSHALL"))
	await("the near cache to follow a flush", func() bool { return a.nearHas("") })

	fmt.Println("ok")
}
