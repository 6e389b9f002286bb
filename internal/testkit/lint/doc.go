// Package lint owns the project's own rules: the order of the folders, imports, names, the length
// of files, one statement a line, package comments, tests that sleep in real time or fail without a word, the
// growth of the largest types, global state, links in the documentation, and what an embedder compiles.
// It never rewrites code.
//
// The package consists of tests. packages_test.go has the order and the limits of packages, and
// rules_*_test.go are the checks. They work on values, so that each can be shown to fail.
package lint
