package main

import (
	"fmt"
	"regexp"
	"strings"
)

// This file turns the patterns of grep into Go's regular expressions.

type patternOptions struct{ extended, fixed, ignoreCase, wholeWords, wholeLines bool }

// pattern is all patterns of a command line.
type pattern struct {
	expression *regexp.Regexp
	wholeWords bool
}

func compile(patterns []string, o patternOptions) (pattern, error) {
	var choices []string
	for text := range strings.SplitSeq(strings.Join(patterns, "\n"), "\n") {
		if o.fixed {
			choices = append(choices, regexp.QuoteMeta(text))
		} else {
			choices = append(choices, translate(text, o.extended))
		}
	}

	text := "(?:" + strings.Join(choices, "|") + ")"
	if o.wholeLines {
		text = "^" + text + "$"
	}
	if o.ignoreCase {
		text = "(?i)" + text
	}

	expression, err := regexp.Compile(text)
	if err != nil {
		return pattern{}, fmt.Errorf("%w; this grep has no back-references, and -F takes a pattern literally", err)
	}

	expression.Longest()
	return pattern{expression, o.wholeWords}, nil
}

// find returns the parts of a line that match.
func (p pattern) find(line []byte) (matches [][]byte) {
	for _, at := range p.expression.FindAllIndex(line, -1) {
		inWord := isWordAt(line, at[0]-1) || isWordAt(line, at[1])
		if !(p.wholeWords && inWord) {
			matches = append(matches, line[at[0]:at[1]])
		}
	}

	return matches
}

func isWordAt(line []byte, i int) bool {
	return (i >= 0) && (i < len(line)) && wordByte.Match(line[i:i+1])
}

var (
	wordByte = regexp.MustCompile(`\w`)

	// token is a bracket expression, an escaped character or a plain one.
	token = regexp.MustCompile(`(?s)\[\^?\]?(?:\[:\w+:\]|[^\]])*\]|\\.|.`)
)

// translate rewrites a pattern of POSIX, with GNU's \|, \+, \?, \< and \>.
func translate(text string, extended bool) string {
	tokens := token.FindAllString(text, -1)

	var out strings.Builder
	for i, t := range tokens {
		switch {
		case t[0] == '[':
			t = strings.ReplaceAll(t, `\`, `\\`) // there, POSIX has no escapes
		case (t == `\<`) || (t == `\>`):
			t = `\b`
		case !extended:
			t = fromBasic(tokens, i)
		}
		out.WriteString(t)
	}

	return out.String()
}

// fromBasic translates a token of a basic pattern. There, most operators need a backslash, and the others
// are plain characters where they would make no sense.
func fromBasic(tokens []string, i int) string {
	const needBackslash = "+?|(){}"

	t := tokens[i]
	isFirst := (i == 0) || (tokens[i-1] == `\(`) || (tokens[i-1] == `\|`)
	isLast := (i == len(tokens)-1) || (tokens[i+1] == `\)`) || (tokens[i+1] == `\|`)

	switch {
	case (len(t) == 2) && (t[0] == '\\') && strings.Contains(needBackslash, t[1:]):
		return t[1:]
	case (len(t) == 1) && strings.Contains(needBackslash, t),
		(t == "*") && (isFirst || ((i == 1) && (tokens[0] == "^"))),
		(t == "^") && !isFirst,
		(t == "$") && !isLast:
		return `\` + t
	}
	return t
}
