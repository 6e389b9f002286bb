// Package bench is a module of its own for benchmarks against other caches, so that they never
// become dependencies of a user. README.md says how they measure, and docs/performance what they found.
package bench
