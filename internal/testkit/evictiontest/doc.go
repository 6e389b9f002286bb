// Package evictiontest owns the tests that judge eviction by its results. A seed draws the load of an
// application. A test plays it on the engine beside exact LRU and LFU, and a benchmark on a real node
// beside Valkey. The loads come from what applications do, and never from how the policy works.
// Nothing imports the package, and loads share no state.
package evictiontest
