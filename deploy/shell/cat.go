package main

import (
	"fmt"
	"io"

	"github.com/spf13/pflag"
)

// cat copies files to the standard output, and goes on after one that it cannot read.
func cat(args []string, std streams) int {
	flags := pflag.NewFlagSet("cat", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	if err := flags.Parse(args); err != nil {
		fmt.Fprintf(std.err, "cat: %v; this cat takes only the names of files\n", err)
		return exitUsage
	}

	paths := flags.Args()
	if len(paths) == 0 {
		paths = []string{"-"}
	}

	code := exitOK
	for _, path := range paths {
		if err := copyOut(path, std); err != nil {
			fmt.Fprintln(std.err, "cat:", err)
			code = exitFailed
		}
	}

	return code
}

func copyOut(path string, std streams) error {
	f, err := std.open(path)
	if err != nil {
		return err
	}
	defer f.Close()

	_, err = io.Copy(std.out, f)
	return err
}
