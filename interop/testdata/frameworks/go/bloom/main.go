// Command bloom keeps adding to go-zero's Bloom filter, and asking for what it has added. For each
// line of its input it asks for all items, and answers with a line.
// Arguments: ADDR node|cluster KEY.
package main

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"github.com/zeromicro/go-zero/core/bloom"
	"github.com/zeromicro/go-zero/core/logx"
	"github.com/zeromicro/go-zero/core/stores/redis"
)

const (
	// bits is what go-zero advises for ten million items.
	bits = 20 * 10_000_000
	// leastAdded is how many items are added before each answer.
	leastAdded = 500
)

type application struct {
	filter        *bloom.Filter
	added, errors int
}

func fail(format string, args ...any) {
	fmt.Printf("FAIL "+format+"\n", args...)
	os.Exit(1)
}

// insist repeats a call that fails. An error sends an application to its database, so it is no false negative.
func (a *application) insist(call func() error) {
	end := time.Now().Add(time.Minute)
	for err := call(); err != nil; err = call() {
		if time.Now().After(end) {
			fail("%v", err)
		}

		a.errors++
		<-time.After(100 * time.Millisecond)
	}
}

func item(i int) []byte { return fmt.Append(nil, "row:", i) }

func (a *application) add() {
	a.insist(func() error { return a.filter.Add(item(a.added)) })
	a.added++
}

func (a *application) expect(i int, want bool) {
	a.insist(func() error {
		found, err := a.filter.Exists(item(i))
		if err == nil && found != want {
			fail("item %d of %d: found is %v", i, a.added, found)
		}
		return err
	})
}

func (a *application) checkAll() {
	for range leastAdded {
		a.add()
	}
	for i := range a.added {
		a.expect(i, true)
	}

	a.expect(-1, false)
	fmt.Printf("OK %d items, %d calls repeated\n", a.added, a.errors)
}

func main() {
	logx.Disable()
	store, err := redis.NewRedis(redis.RedisConf{Host: os.Args[1], Type: os.Args[2], NonBlock: true})
	if err != nil {
		fail("%v", err)
	}

	asked := make(chan struct{})
	go func() {
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			asked <- struct{}{}
		}
		os.Exit(0)
	}()

	a := application{filter: bloom.New(store, os.Args[3], bits)}
	for {
		select {
		case <-asked:
			a.checkAll()
		case <-time.After(20 * time.Millisecond):
			a.add()
			a.expect(rand.IntN(a.added), true)
		}
	}
}
