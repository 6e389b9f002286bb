// Package machines owns the test bed for real processes: ring-cache or Valkey on machines of equal size. A machine is a
// group of processes, so that one fault takes the same share from both products. The package starts them, has the list
// of faults, and makes planned changes as each product's manual says.
//
// Drills put the machines on a Network, and start ring-cache from the production files. Benchmarks that need several
// clusters at once leave them on loopback, where links cannot fail.
//
// It never sends a load, and sees a server only by its port and its process. A Cluster belongs to one goroutine,
// except where a method says otherwise.
package machines
