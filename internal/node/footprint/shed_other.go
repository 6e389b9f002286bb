//go:build !linux

package footprint

// ShedProgram does nothing: only on Linux do the program's own pages count against the grant.
func ShedProgram() {}

type shedder struct{}

func (*shedder) shedAgain() {}
