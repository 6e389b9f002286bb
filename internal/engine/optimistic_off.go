//go:build !linux || !amd64 || race || heaparena

package engine

// optimisticReads says that reads may do without the lock: not here.
const optimisticReads = false
