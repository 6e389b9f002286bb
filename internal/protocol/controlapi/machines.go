package controlapi

import (
	"fmt"

	"github.com/ringcache/ringcache/internal/lib/bytesize"
)

// OvercommitNotes warns of each machine whose nodes may together take more memory than it has.
// The default limit is a share of the machine, so two nodes without a setting are enough for that.
func OvercommitNotes(nodes []Node) (notes []string) {
	counts := map[string]int{}
	limits := map[string]int64{}
	for i := range nodes {
		if f := &nodes[i].Figures; f.Machine != "" {
			counts[f.Machine]++
			limits[f.Machine] += f.MemoryLimit
		}
	}

	for i := range nodes {
		f := &nodes[i].Figures
		if counts[f.Machine] < 2 || f.MachineMemory == 0 || limits[f.Machine] <= f.MachineMemory {
			continue
		}

		notes = append(notes, fmt.Sprintf("the %d nodes on the machine of %s may take %s together, but it has %s: lower their max-memory",
			counts[f.Machine], nodes[i].Addr, bytesize.Format(limits[f.Machine]), bytesize.Format(f.MachineMemory)))
		delete(counts, f.Machine)
	}

	return notes
}
