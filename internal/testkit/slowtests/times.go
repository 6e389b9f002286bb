package main

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
)

const mainModule = "github.com/ringcache/ringcache"

// readTimes returns the seconds of each test in the newest run that has it. testreport writes the files.
func readTimes(project fs.FS) (map[test]float64, error) {
	files, err := fs.Glob(project, "bin/*.times")
	if err != nil {
		return nil, err
	}

	// Without timings, a slow test that was renamed would just drop out of the list.
	if len(files) == 0 {
		return nil, errors.New("there are no timings in bin/; run make test or make test-all first, without TESTFLAGS")
	}

	var runs []fs.FileInfo
	for _, file := range files {
		info, err := fs.Stat(project, file)
		if err != nil {
			return nil, err
		}

		runs = append(runs, info)
	}

	slices.SortFunc(runs, func(a, b fs.FileInfo) int { return a.ModTime().Compare(b.ModTime()) })

	seconds := map[test]float64{}
	for _, run := range runs {
		if err := addTimes(seconds, project, "bin/"+run.Name()); err != nil {
			return nil, err
		}
	}

	return seconds, nil
}

func addTimes(seconds map[test]float64, project fs.FS, file string) error {
	text, err := fs.ReadFile(project, file)
	if err != nil {
		return err
	}

	for line := range strings.Lines(string(text)) {
		var pkg, name string
		var cost float64
		if _, err := fmt.Sscan(line, &pkg, &name, &cost); err != nil {
			return fmt.Errorf("%s: %q is not a package, a name and seconds; remove the file, or run the tests again", file, line)
		}

		seconds[test{"." + strings.TrimPrefix(pkg, mainModule), name}] = cost
	}

	return nil
}
