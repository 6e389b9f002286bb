// Package machines owns the clusters that benchmarks compare: ring-cache or Valkey Cluster on machines of equal
// size. A machine is a group of processes, so that one fault takes the same share from both products. The package
// starts, kills, freezes and throttles machines, and makes planned changes as each product's manual says.
// A Network gives machines network stacks of their own, whose links can fail.
//
// It never sends a load, and sees a server only by its port and its process. A Cluster belongs to one goroutine,
// except where a method says otherwise.
package machines
