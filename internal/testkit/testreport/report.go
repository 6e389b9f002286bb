package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// event is a line of go test -json; see `go doc test2json`.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64 // seconds
}

// report turns events into text. Packages run side by side, so each is printed when it ends.
type report struct {
	w       io.Writer
	allowed skips
	strict  bool
	times   *times // nil if nobody wants them

	running map[string]*packageRun
	refused int // skips that have failed their package
}

type packageRun struct {
	tests   map[string][]string // the output of those that have not ended
	text    []string            // of failed and skipped tests
	own     []string            // output outside of any test
	refused bool
}

func (r *report) read(in io.Reader) error {
	r.running = map[string]*packageRun{}
	for lines := bufio.NewReader(in); ; {
		line, err := lines.ReadBytes('\n')
		var e event
		if json.Unmarshal(line, &e) != nil { // the go command's own messages
			e = event{Output: string(line)}
		}
		r.take(e)
		if r.times != nil {
			r.times.take(e)
		}
		if err == io.EOF {
			break
		}
		if err != nil {
			return err
		}
	}
	for _, pkg := range slices.Sorted(maps.Keys(r.running)) { // go test was killed
		r.endPackage(pkg, true)
	}
	return nil
}

func (r *report) take(e event) {
	if e.Package == "" { // build errors too
		fmt.Fprint(r.w, e.Output)
		return
	}
	p := r.running[e.Package]
	if p == nil {
		p = &packageRun{tests: map[string][]string{}}
		r.running[e.Package] = p
	}
	ended := e.Action == "pass" || e.Action == "fail" || e.Action == "skip"
	switch {
	case e.Test == "" && ended:
		r.endPackage(e.Package, e.Action == "fail")
	case e.Test == "":
		p.own = append(p.own, e.Output)
	case ended:
		r.endTest(p, e)
	case !strings.HasPrefix(e.Output, "=== "):
		p.tests[e.Test] = append(p.tests[e.Test], e.Output)
	}
}

func (r *report) endTest(p *packageRun, e event) {
	output := p.tests[e.Test]
	delete(p.tests, e.Test)
	if e.Action == "pass" {
		return
	}
	// With -v the verdict follows the messages, without it the verdict comes first.
	var verdict string
	if i := slices.IndexFunc(output, func(line string) bool { return strings.Contains(line, ": "+e.Test+" (") }); i >= 0 {
		verdict = output[i]
		output = slices.Delete(output, i, i+1)
	}
	if e.Action == "fail" {
		p.text = append(append(p.text, verdict), output...)
		return
	}
	message := lastMessage(output)
	switch {
	case r.allowed.allow(e.Package, e.Test, message):
		p.text = append(p.text, fmt.Sprintf("--- SKIP (listed): %s %s: %s\n", e.Package, e.Test, message))
	case r.strict:
		r.refused++
		p.refused = true
		p.text = append(p.text, fmt.Sprintf("--- FAIL: %s was skipped: %s\n", e.Test, message),
			"    install what it needs in scripts/setup.sh, or give the reason in scripts/skips.txt\n")
	default:
		p.text = append(p.text, fmt.Sprintf("--- SKIP: %s %s: %s\n", e.Package, e.Test, message))
	}
}

var messageStart = regexp.MustCompile(`^ +\S+\.go:\d+: ?`)

// lastMessage returns the first line of a test's last message, which is that of Skip.
func lastMessage(output []string) string {
	for _, line := range slices.Backward(output) {
		if at := messageStart.FindStringIndex(line); at != nil {
			return strings.TrimSpace(line[at[1]:])
		}
	}
	return ""
}

func (r *report) endPackage(pkg string, failed bool) {
	p := r.running[pkg]
	delete(r.running, pkg)
	for _, test := range slices.Sorted(maps.Keys(p.tests)) { // cut short by a panic or the timeout
		if failed {
			p.text = append(p.text, p.tests[test]...)
		}
	}
	for _, line := range p.own {
		switch rest, passed := strings.CutPrefix(line, "ok  \t"); {
		case passed && p.refused:
			p.text = append(p.text, "FAIL\t"+rest)
		case failed, passed, strings.HasPrefix(line, "?   \t"):
			p.text = append(p.text, line)
		}
	}
	fmt.Fprint(r.w, strings.Join(p.text, ""))
}
