// Package ringcache makes the instances of a Go service one distributed in-memory cache. Each instance
// runs a node. The nodes find each other, share the keys, and hand them over in a deploy.
//
// A service needs six of the [Options]:
//
//	node, err := ringcache.Open(ringcache.Options{
//		Addr:          "10.0.0.2:7001",             // gossip uses this port + 10000
//		Seeds:         []string{"10.0.0.1:7001", "10.0.0.2:7001"},
//		ClusterSecret: secret,   // the same on all instances
//		Password:      password, // for Redis clients and the command line
//		MaxMemory:     1 << 30,
//	})
//	defer node.Close() // hands the keys to the others
//
// With zero Options, the cache belongs to this process alone. There are three ways to use a node:
//
//   - A typed cache of package [github.com/ringcache/ringcache/client] loads missing values from your
//     database, and protects that in an outage. It is the same API as for a remote cluster; see the example.
//   - A [Group] works as groupcache's does: the owner of a missing key loads it.
//   - [Node.Get] and [Node.Set] read and write bytes.
//
// Every key has one owner, and calls reach it on this node or another. Any Redis Cluster client can connect
// too. A cache may forget: a key can be evicted at any time, or be lost with its owner.
package ringcache
