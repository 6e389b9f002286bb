//go:build !amd64

package exec

func countVectors([]byte) (ones, done int) { return 0, 0 }

func andVectors(_, _ []byte) (done int) { return 0 }

func orVectors(_, _ []byte) (done int) { return 0 }
