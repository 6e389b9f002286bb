// Package dispatch owns the way of a command from a client, a peer or the embedding program to the engine. It never
// changes a View and never stops anything: Parts lists all that it can reach.
//
// Any goroutine may call a Dispatcher. The calls for one session come in order.
package dispatch
