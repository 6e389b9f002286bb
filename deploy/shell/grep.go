package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/pflag"
)

// maxLine is above the largest value that a single node stores.
const maxLine = 64 << 20

// search is one run of grep.
type search struct {
	std     streams
	pattern pattern

	invert, quiet, count, numbered, onlyMatches, silent bool

	limit int // of selected lines in each file; negative for none
}

// grep ends with 0 if it has selected a line, with 1 if not, and with 2 after a fault.
func grep(args []string, std streams) int {
	s := search{std: std}
	paths, err := s.parse(args)
	if err != nil {
		fmt.Fprintln(std.err, "grep:", err)
		return exitUsage
	}

	found := false
	failed := false
	for _, path := range paths {
		prefix := ""
		if len(paths) > 1 {
			prefix = path + ":"
		}

		selected, err := s.file(path, prefix)
		if (selected > 0) && s.quiet {
			return exitOK
		}
		if (err != nil) && !s.silent {
			fmt.Fprintln(std.err, "grep:", err)
		}

		found = found || (selected > 0)
		failed = failed || (err != nil)
	}

	switch {
	case failed:
		return exitUsage
	case found:
		return exitOK
	}
	return exitFailed
}

// parse reads the command line, and returns the files to search.
func (s *search) parse(args []string) (paths []string, err error) {
	var o patternOptions
	flags := pflag.NewFlagSet("grep", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	patterns := flags.StringArrayP("regexp", "e", nil, "")
	flags.BoolVarP(&o.extended, "extended-regexp", "E", false, "")
	flags.BoolVarP(&o.fixed, "fixed-strings", "F", false, "")
	flags.BoolVarP(&o.ignoreCase, "ignore-case", "i", false, "")
	flags.BoolVarP(&o.wholeWords, "word-regexp", "w", false, "")
	flags.BoolVarP(&o.wholeLines, "line-regexp", "x", false, "")
	flags.BoolVarP(&s.invert, "invert-match", "v", false, "")
	flags.BoolVarP(&s.quiet, "quiet", "q", false, "")
	flags.BoolVarP(&s.count, "count", "c", false, "")
	flags.BoolVarP(&s.numbered, "line-number", "n", false, "")
	flags.BoolVarP(&s.onlyMatches, "only-matching", "o", false, "")
	flags.BoolVarP(&s.silent, "no-messages", "s", false, "")
	flags.IntVarP(&s.limit, "max-count", "m", -1, "")
	if err := flags.Parse(args); err != nil {
		return nil, fmt.Errorf("%w; this grep has -E -F -c -e -i -m -n -o -q -s -v -w -x", err)
	}

	paths = flags.Args()
	if len(*patterns) == 0 {
		if len(paths) == 0 {
			return nil, errors.New("no pattern; give one, and then the files")
		}
		*patterns = paths[:1]
		paths = paths[1:]
	}
	if len(paths) == 0 {
		paths = []string{"-"}
	}

	s.pattern, err = compile(*patterns, o)
	return paths, err
}

// file searches one file, and returns how many lines it has selected.
func (s *search) file(path, prefix string) (selected int, err error) {
	f, err := s.std.open(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()

	lines := bufio.NewScanner(f)
	lines.Buffer(nil, maxLine)
	lines.Split(splitAtLineFeeds)
	for number := 1; (selected != s.limit) && lines.Scan(); number++ {
		matches := s.pattern.find(lines.Bytes())
		if (len(matches) > 0) == s.invert {
			continue
		}

		selected++
		if s.quiet {
			return selected, nil
		}
		if !s.count {
			s.print(prefix, number, lines.Bytes(), matches)
		}
	}

	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return selected, fmt.Errorf("%s: a line has more than %d bytes; name a text file", path, maxLine)
	}
	if s.count && !s.quiet {
		fmt.Fprintf(s.std.out, "%s%d\n", prefix, selected)
	}
	return selected, lines.Err()
}

func (s *search) print(prefix string, number int, line []byte, matches [][]byte) {
	if s.numbered {
		prefix = fmt.Sprintf("%s%d:", prefix, number)
	}

	if !s.onlyMatches {
		fmt.Fprintf(s.std.out, "%s%s\n", prefix, line)
		return
	}

	for _, match := range matches {
		if len(match) > 0 {
			fmt.Fprintf(s.std.out, "%s%s\n", prefix, match)
		}
	}
}

// splitAtLineFeeds keeps carriage returns, which bufio.ScanLines would drop.
func splitAtLineFeeds(data []byte, atEOF bool) (advance int, line []byte, err error) {
	if end := bytes.IndexByte(data, '\n'); end >= 0 {
		return end + 1, data[:end], nil
	}
	if atEOF && (len(data) > 0) {
		return len(data), data, nil
	}

	return 0, nil, nil
}
