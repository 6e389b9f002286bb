// Package reconcile decides what a slot holds when it opens. The new owner has heard of several copies, and
// Merge applies the rule of package changes to them. A Report carries copies between nodes and into the warm file,
// a Roster says when such a file is verified, and a Recorder when the engine has to list changed keys.
//
// It never talks to a node, starts no goroutine and takes no lock. Times are ms on the local engine's clock, unless they
// are stamps, on which all members agree. A History is never changed once a Copy has it, since many slots share one.
package reconcile
