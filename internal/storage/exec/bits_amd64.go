package exec

import "golang.org/x/sys/cpu"

// These functions do the first bytes of a loop over a bitmap with AVX2, and return how many.

func vectorBytes(b []byte) int {
	if !cpu.X86.HasAVX2 {
		return 0
	}
	return len(b) - len(b)%len(stride{})
}

func countVectors(b []byte) (ones, done int) {
	done = vectorBytes(b)
	if done > 0 {
		ones = countAVX2(b[:done])
	}
	return ones, done
}

func andVectors(dst, src []byte) (done int) {
	done = vectorBytes(src)
	if done > 0 {
		andAVX2(dst[:done], src)
	}
	return done
}

func orVectors(dst, src []byte) (done int) {
	done = vectorBytes(src)
	if done > 0 {
		orAVX2(dst[:done], src)
	}
	return done
}

//go:noescape
func countAVX2(b []byte) int

//go:noescape
func andAVX2(dst, src []byte)

//go:noescape
func orAVX2(dst, src []byte)
