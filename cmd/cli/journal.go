package cli

import (
	"bytes"
	"io"
	"os"
	"regexp"
)

// The journal gives every line of a service one priority, unless the line begins with another. Go writes
// a crash trace without any, so the units choose "err", and all other lines say what they are.

// recordLevel finds the level of a record in either format. It follows the time, so no logged text can pass for it.
var recordLevel = regexp.MustCompile(`^(?:time=\S+ level=|\{"time":"[^"]+","level":")([A-Z]+)`)

// priorities are those of syslog, by the level of a record.
var priorities = map[string]string{"DEBUG": "<7>", "INFO": "<6>", "WARN": "<4>", "ERROR": "<3>"}

// withPriorities returns an output of a server as the journal needs it, if it leads there. Children inherit
// the variable, whatever their outputs are, so it names the stream. Text that is no record gets plainLevel.
func withPriorities(output io.Writer, plainLevel string) io.Writer {
	f, isFile := unfiltered(output).(*os.File)
	stream := os.Getenv("JOURNAL_STREAM")
	if !isFile || stream == "" || stream != deviceAndInode(f) {
		return output
	}

	return journal{output, plainLevel}
}

// journal puts its priority before each line. A write is one record, or text without a level.
type journal struct {
	w          io.Writer
	plainLevel string
}

func (j journal) Write(text []byte) (int, error) {
	priority := priorities[j.plainLevel]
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
