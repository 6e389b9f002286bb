package main

import (
	"cmp"
	"fmt"
	"io/fs"
	"slices"
	"strings"
)

// test names a test as `go test DIR -run NAME` takes it. The root's directory is ".", and others begin with "./".
type test struct{ dir, name string }

// readList reads lines of a directory and a name, between comments and blank lines.
func readList(project fs.FS, file string) (map[test]bool, error) {
	text, err := fs.ReadFile(project, file)
	if err != nil {
		return nil, err
	}

	tests := map[test]bool{}
	for i, line := range strings.Split(string(text), "\n") {
		words := strings.Fields(line)
		if len(words) == 0 || strings.HasPrefix(words[0], "#") {
			continue
		}

		if len(words) != 2 {
			return nil, fmt.Errorf("%s:%d: want a directory and a name, such as \"./client TestBasics\"", file, i+1)
		}

		tests[test{words[0], words[1]}] = true
	}

	return tests, nil
}

// formatList sorts the tests, and gives each package a paragraph.
func formatList(header string, tests []test) string {
	slices.SortFunc(tests, func(a, b test) int {
		return cmp.Or(cmp.Compare(a.dir, b.dir), cmp.Compare(a.name, b.name))
	})

	var text strings.Builder
	text.WriteString(header)

	previous := ""
	for _, t := range slices.Compact(tests) { // files for different systems can have tests of one name
		if t.dir != previous {
			text.WriteString("\n")
		}

		previous = t.dir
		fmt.Fprintln(&text, t.dir, t.name)
	}

	return text.String()
}
