//go:build !race

package racetest

// Enabled says that the race detector is on. It allocates, and makes sync.Pool drop items.
const Enabled = false
