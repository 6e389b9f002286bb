// Package operate owns what an operator asks of a cluster: the replies of the
// command RING as values, their form on the wire, plans and the verdict of a status
// as pure functions of such values, and a client that asks any
// member, waits for a state of the cluster and follows its events.
//
// It never changes a View and stores nothing: nodes gather the figures and act.
//
// Values are plain data. A Client is for one goroutine at a time and starts none
// of its own; Close ends its connection.
package operate
