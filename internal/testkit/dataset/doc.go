// Package dataset owns the keys and values that benchmarks store: names such as applications give their
// rows and sessions, and files of real records.
//
// It never sends them anywhere. Its functions keep no state, and are safe for concurrent use.
package dataset
