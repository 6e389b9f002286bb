package main

import (
	"io/fs"
	"path"
	"regexp"
	"strings"
)

var (
	testFunction   = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz|Example)\w*)\(`)
	integrationTag = regexp.MustCompile(`(?m)^//go:build.*integration`)
)

// findTests returns all tests, or only those that `make test` could run: those of the main module without the
// tag integration. It reads the files of every system, so that a list is the same wherever it is made.
func findTests(project fs.FS, everywhere bool) ([]test, error) {
	var tests []test
	err := fs.WalkDir(project, ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}

		if entry.IsDir() && isLeftOut(project, file, everywhere) {
			return fs.SkipDir
		}

		if !strings.HasSuffix(file, "_test.go") {
			return nil
		}

		source, err := fs.ReadFile(project, file)
		if (err != nil) || (!everywhere && integrationTag.Match(source)) {
			return err
		}

		dir := path.Dir(file)
		if dir != "." {
			dir = "./" + dir
		}

		for _, match := range testFunction.FindAllSubmatch(source, -1) {
			tests = append(tests, test{dir, string(match[1])})
		}

		return nil
	})

	return tests, err
}

func isLeftOut(project fs.FS, dir string, everywhere bool) bool {
	if dir == "." {
		return false
	}

	name := path.Base(dir)
	if strings.HasPrefix(name, ".") || name == "testdata" || name == "node_modules" {
		return true
	}

	_, err := fs.Stat(project, dir+"/go.mod")

	return (err == nil) && !everywhere
}
