// Package harm owns the paired test of harm. An application is drawn from a seed and runs twice in
// virtual time, with a protection of the database and without it. While the cache is up and the database
// has capacity, the protection must not make anything worse.
//
// The files sdk_*_test.go try the protections of the Go SDK, and rules_*_test.go the rules of the
// servers. tally_test.go has what both count, and the verdict. The package is never imported.
package harm
