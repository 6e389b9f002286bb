// Package racetest owns the one fact that tests need about the race detector: whether it is on. It
// never imports anything, so that static analysis of its second build costs nothing. A constant is
// safe for concurrent use.
package racetest
