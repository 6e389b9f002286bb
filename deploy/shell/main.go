// Command shell is sh, cat and grep for the image that behaves as Redis's. Its name says which.
// It is enough for health checks and start commands, and the server never links it.
package main

import (
	"io"
	"os"
	"path/filepath"
)

// Exit codes, as POSIX has them.
const (
	exitOK       = 0
	exitFailed   = 1
	exitUsage    = 2
	exitNoRun    = 126
	exitBySignal = 128 // plus its number
)

// streams are the standard input, output and error of a tool.
type streams struct {
	in       io.Reader
	out, err io.Writer
}

func main() {
	std := streams{os.Stdin, os.Stdout, os.Stderr}

	switch name := filepath.Base(os.Args[0]); name {
	case "cat":
		os.Exit(cat(os.Args[1:], std))
	case "grep":
		os.Exit(grep(os.Args[1:], std))
	default:
		os.Exit(sh(name, os.Args[1:]))
	}
}

// open takes "-" for the standard input.
func (s streams) open(path string) (io.ReadCloser, error) {
	if path == "-" {
		return io.NopCloser(s.in), nil
	}

	return os.Open(path)
}
