// Package upgrade owns the tests that compare the product with its last release, and that open
// the stored data of all releases. It has only tests and is never imported.
//
// testdata/release is the record of the last release. "make record-release" writes it from that
// commit's own source and binary, with the questions in testdata/recorder:
//
//	name.txt      its version and its commit
//	api/          Go source that uses every exported name of every public module
//	commands.txt  the commands of the binary with their flags, hidden ones included
//	keys.tsv      the configuration keys, with an example and every value of a choice
//	outputs.txt   wire commands, HTTP routes and commands of the binary, with their fields
//
// The record forbids nothing. Its tests list what a change has broken, and pass once the
// newest section of CHANGELOG.md names each of those things as code.
//
// testdata/stored has the data directories of every release. They are never edited or removed:
// if one does not open whole, the product has broken a promise.
package upgrade
