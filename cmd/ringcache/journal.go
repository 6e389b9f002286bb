package main

import (
	"bytes"
	"io"
	"os"
	"regexp"
)

// The journal gives every line of a service the priority "info", unless the line begins with another.

// recordLevel finds the level of a record in either format. It follows the time, so no logged text can pass for it.
var recordLevel = regexp.MustCompile(`^(?:time=\S+ level=|\{"time":"[^"]+","level":")([A-Z]+)`)

// priorities are those of syslog, by the level of a record.
var priorities = map[string]string{"DEBUG": "<7>", "INFO": "<6>", "WARN": "<4>", "ERROR": "<3>"}

// withPriorities returns a server's standard error as the journal needs it, if it leads there. Children inherit
// the variable, whatever their standard error is, so it names the stream.
func withPriorities(stderr io.Writer) io.Writer {
	f, isFile := unfiltered(stderr).(*os.File)
	stream := os.Getenv("JOURNAL_STREAM")
	if !isFile || stream == "" || stream != deviceAndInode(f) {
		return stderr
	}

	return journal{stderr}
}

// journal puts its priority before each line. A write is one record, or the error with which the process ends.
type journal struct{ w io.Writer }

func (j journal) Write(text []byte) (int, error) {
	priority := priorities["ERROR"]
	if level := recordLevel.FindSubmatch(text); level != nil {
		priority = priorities[string(level[1])]
	}

	var marked []byte
	for line := range bytes.Lines(text) {
		marked = append(marked, priority...)
		marked = append(marked, line...)
	}

	if _, err := j.w.Write(marked); err != nil {
		return 0, err
	}
	return len(text), nil
}
