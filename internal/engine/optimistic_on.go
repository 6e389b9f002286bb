//go:build linux && amd64 && !race && !heaparena

package engine

// optimisticReads says that reads may do without the lock (get.go). That needs the
// arena in one mapping that stays, and a processor that orders loads: Go has no
// barrier for others. The race detector would rightly see the copies as races.
const optimisticReads = true
