package simulator

import (
	"math/rand/v2"
	"slices"
)

const compressedEntries = "checked: compressed entries"

// addCompression turns it on for every fourth seed. It draws nothing, so a seed has the same acts without it.
func (d *author) addCompression(seed uint64) {
	if seed%4 != 3 {
		return
	}

	d.script[0].Options["compress"] = "always"
	if slices.ContainsFunc(d.script, func(a Act) bool { return a.Verb == "fill" }) {
		d.script[0].Options["compress"] = "full"
	}
}

// filler returns the value of the nth cold key. With compression it is three times as long as the plain one,
// and takes as much memory.
func (w *world) filler(plain string, n int) string {
	if w.compress == "" {
		return plain
	}

	noise := make([]byte, len(plain)-64) // the rest is for what the codec makes of the other two thirds
	_, _ = rand.NewChaCha8([32]byte{byte(n), byte(n >> 8), byte(n >> 16)}).Read(noise)
	return plain + plain + string(noise)
}
