package simulator

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/lib/bytesize"
)

// Script is what happens in one run. Its text is that of clustertest's scripts, an act on each
// line, but needs no expected output: the checker judges.
type Script []Act

// Act is one line of a Script. An act that is impossible when its turn comes, such as the
// stop of a node that does not run, does nothing. So every part of a script is a script.
type Act struct {
	Verb    string
	Words   []string
	Options map[string]string
}

// Parse reads a script. Empty lines and those that begin with # are comments.
func Parse(text string) (Script, error) {
	var s Script
	for i, line := range strings.Split(text, "\n") {
		words := strings.Fields(line)
		if len(words) == 0 || strings.HasPrefix(words[0], "#") {
			continue
		}
		a := actOf(words)
		if err := a.validate(); err != nil {
			return nil, fmt.Errorf("line %d: %s: %w", i+1, a, err)
		}
		s = append(s, a)
	}
	return s, nil
}

func actOf(words []string) Act {
	a := Act{Verb: words[0], Options: map[string]string{}}
	for _, word := range words[1:] {
		if name, value, isOption := strings.Cut(word, "="); isOption {
			a.Options[name] = value
		} else {
			a.Words = append(a.Words, word)
		}
	}
	return a
}

func (a Act) validate() error {
	v, known := verbs[a.Verb]
	if !known {
		return fmt.Errorf("unknown act; allowed: %s", strings.Join(slices.Sorted(maps.Keys(verbs)), ", "))
	}
	if len(a.Words) < v.least {
		return fmt.Errorf("too few words; allowed: %s %s", a.Verb, v.usage)
	}
	for name := range a.Options {
		if !strings.Contains(v.usage, "["+name+"=") {
			return fmt.Errorf("unknown option %q; allowed: %s %s", name, a.Verb, v.usage)
		}
	}
	return nil
}

func (a Act) String() string {
	words := append([]string{a.Verb}, a.Words...)
	for _, name := range slices.Sorted(maps.Keys(a.Options)) {
		words = append(words, name+"="+a.Options[name])
	}
	return strings.Join(words, " ")
}

func (s Script) String() string {
	var b strings.Builder
	for _, a := range s {
		b.WriteString(a.String() + "\n")
	}
	return b.String()
}

// canLink tells whether the nodes get a link secret. With one they judge copies more harshly.
func (s Script) canLink() bool {
	return slices.ContainsFunc(s, func(a Act) bool { return a.Verb == "link" })
}

// The readers of words fail the test at once: a script with a typing error proves nothing.

func (w *world) number(text string, otherwise int) int {
	if text == "" {
		return otherwise
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		w.tb.Fatalf("%s: %q is no number", w.act, text)
	}
	return n
}

func (w *world) duration(text string, otherwise time.Duration) time.Duration {
	if text == "" {
		return otherwise
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		w.tb.Fatalf("%s: %q is no duration such as 200ms or 12h", w.act, text)
	}
	return d
}

func (w *world) size(text string) int64 {
	n, err := bytesize.Parse(text)
	if err != nil {
		w.tb.Fatalf("%s: %v", w.act, err)
	}
	return n
}
