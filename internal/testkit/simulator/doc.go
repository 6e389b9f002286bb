// Package simulator looks for sequences of ordinary acts that break docs/reference/failures.md.
//
// Draw makes a Script from a seed: a set-up, operators, faults and clients. Run plays it on whole
// nodes in virtual time, over the network of package clustertest, while a checker follows. Shrink
// cuts a failing script down to one that can be read and committed. DESIGN.md has the acts and
// the checks.
//
// The checker knows what an observer could: the acts, the replies, each node's list of members,
// which slots it serves and which keys are in its memory. It knows nothing of histories, change
// logs or import windows, so it cannot share a mistake with the rules that it checks.
//
// It is for tests only. A run has one lock, world.mu, which is never held while time passes.
package simulator
