package ringcache_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/client"
)

// One instance of a service, with a typed cache in front of its database.
func Example() {
	ctx := context.Background()
	node, err := ringcache.Open(ringcache.Options{
		Addr:          "127.0.0.1:0",
		Seeds:         nil, // the addresses of some instances
		ClusterSecret: "the same on all instances",
		Password:      "for Redis clients",
		MaxMemory:     64 << 20,
	})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Drain(ctx)

	c, err := client.Open(ctx, client.Options{Node: node}) // for a remote cluster, give Seeds instead
	if err != nil {
		log.Fatal(err)
	}

	type User struct{ Name string }
	query := func(_ context.Context, id int) (User, error) { return User{fmt.Sprint("user ", id)}, nil }
	users, err := client.NewCache(c, client.CacheOptions[int, User]{
		Name: "user", Version: "1", MaxStale: time.Minute, Loader: client.LoaderFunc[int, User](query),
	})
	if err != nil {
		log.Fatal(err)
	}

	fmt.Println(users.Get(ctx, 42))
	// Output: {user 42} <nil>
}

// A cache that fills itself, as in groupcache.
func ExampleNewGroup() {
	node, err := ringcache.Open(ringcache.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()

	thumbs, err := ringcache.NewGroup(node, "thumbs", func(_ context.Context, name string) ([]byte, error) {
		return []byte("small " + name), nil
	})
	if err != nil {
		log.Fatal(err)
	}

	image, err := thumbs.Get(context.Background(), "cat.jpg")
	fmt.Printf("%s %v\n", image, err)
	// Output: small cat.jpg <nil>
}

// A cache of this process alone.
func ExampleOpen() {
	cache, err := ringcache.Open(ringcache.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer cache.Close()
	ctx := context.Background()
	if err := cache.Set(ctx, "greeting", []byte("hello"), time.Minute); err != nil {
		log.Fatal(err)
	}
	value, err := cache.Get(ctx, "greeting")
	fmt.Printf("%s %v\n", value, err)
	_, err = cache.Get(ctx, "absent")
	fmt.Println(errors.Is(err, ringcache.ErrNotFound))
	// Output:
	// hello <nil>
	// true
}

// Two nodes of one cluster in one process; usually each has its own. Redis
// Cluster clients reach them at their addresses.
func ExampleOpen_cluster() {
	first, err := ringcache.Open(ringcache.Options{Addr: "127.0.0.1:0"})
	if err != nil {
		log.Fatal(err)
	}
	defer first.Close()
	second, err := ringcache.Open(ringcache.Options{Addr: "127.0.0.1:0", Seeds: []string{first.Addr()}})
	if err != nil {
		log.Fatal(err)
	}
	defer second.Close()
	ctx := context.Background()
	if err := first.Set(ctx, "shared", []byte("by both"), 0); err != nil {
		log.Fatal(err)
	}
	value, err := second.Get(ctx, "shared")
	fmt.Printf("%s %v\n", value, err)
	// Output: by both <nil>
}

// Counters are atomic, wherever their key lives.
func ExampleNode_Incr() {
	cache, err := ringcache.Open(ringcache.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer cache.Close()
	for range 3 {
		if _, err := cache.Incr(context.Background(), "visits", 2); err != nil {
			log.Fatal(err)
		}
	}
	n, err := cache.Incr(context.Background(), "visits", -1)
	fmt.Println(n, err)
	// Output: 5 <nil>
}

// A node that leaves in good order: the others have taken over its slots when
// Drain returns.
func ExampleNode_Drain() {
	node, err := ringcache.Open(ringcache.Options{Addr: "127.0.0.1:0"})
	if err != nil {
		log.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	fmt.Println(node.Drain(ctx))
	// Output: <nil>
}
