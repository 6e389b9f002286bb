// Package upgrade owns the tests that keep released things working: the Go API, the command
// line, the configuration keys, the data directory, and clusters of old and new nodes. It has
// only tests and is never imported.
//
// The files in testdata record what a release accepted or wrote, and are named after its
// commit. Add files for a new release, but do not edit the old ones: if a test fails here,
// the product has broken a promise.
package upgrade
