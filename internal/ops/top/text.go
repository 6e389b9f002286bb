package top

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"

	"golang.org/x/text/width"
)

// style is the parameter of an ANSI SGR sequence.
type style string

const (
	normal  style = ""
	bold    style = "1"
	dim     style = "2"
	inverse style = "7"
	red     style = "1;31"
	green   style = "1;32"
	yellow  style = "33"
)

type line struct {
	text  string
	style style
}

// clean writes as codes whatever a terminal might obey or hide. Keys and notes come from clients.
func clean(s string) string {
	var b strings.Builder
	for _, r := range s {
		if unicode.IsPrint(r) && !unicode.In(r, unicode.Other_Default_Ignorable_Code_Point, unicode.Variation_Selector) {
			b.WriteRune(r)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		}
	}
	return b.String()
}

// fitting returns the longest prefix of s that takes at most limit columns, and how many it takes.
func fitting(s string, limit int) (prefix string, used int) {
	for i, r := range s {
		n := 1
		switch kind := width.LookupRune(r).Kind(); {
		case unicode.In(r, unicode.Mn, unicode.Me):
			n = 0
		case kind == width.EastAsianWide || kind == width.EastAsianFullwidth:
			n = 2
		}
		if used+n > limit {
			return s[:i], used
		}
		used += n
	}
	return s, used
}

func textWidth(s string) int {
	_, n := fitting(s, len(s))
	return n
}

// cut shortens s to limit columns. Its mark is ASCII, because terminals disagree on an ellipsis's width.
func cut(s string, limit int) string {
	if textWidth(s) <= limit {
		return s
	}
	prefix, _ := fitting(s, limit-1)
	return prefix + "~"
}

// wrap breaks a text at spaces, or anywhere if they are far apart, as in Chinese.
func wrap(text string, st style, limit int) (lines []line) {
	const indent = "   "
	for text, limit = clean(text), max(limit, 10); ; {
		head, _ := fitting(text, limit)
		if head == text {
			return append(lines, line{text, st})
		}
		if space := strings.LastIndexByte(text[:len(head)+1], ' '); space > len(head)*2/3 {
			head = head[:space]
		}
		lines, text = append(lines, line{head, st}), indent+strings.TrimLeft(text[len(head):], " ")
	}
}

// shellWord is a word of a command, with its quotes.
var shellWord = regexp.MustCompile(`(?:'[^']*'|\\.|\S)+`)

// wrapCommand breaks a command between its words with backslashes, so that its lines can be pasted.
func wrapCommand(command string, limit int) (lines []line) {
	const indent, more = "  ", ` \`
	text := indent
	for _, word := range shellWord.FindAllString(clean(command), -1) {
		longer := text + " " + word + more
		if head, _ := fitting(longer, limit); head != longer && text != indent {
			lines, text = append(lines, wrap(text+more, bold, limit)...), indent
		}
		text += " " + word
	}
	return append(lines, wrap(text, bold, limit)...)
}

// short writes a number with three digits and a decimal prefix.
func short[N int64 | float64](n N) string {
	f := float64(n)
	if f < 999.5 {
		return fmt.Sprintf("%.0f", f)
	}
	for _, prefix := range "kMGTP" {
		f /= 1000
		if f < 999.5 {
			return fmt.Sprintf("%.3g%c", f, prefix)
		}
	}
	return fmt.Sprintf("%.3gE", f/1000)
}

func size[N int64 | float64](n N) string { return short(n) + "B" }

func percent(share float64) string {
	if share >= 0.9995 {
		return fmt.Sprintf("%.0f%%", 100*share)
	}
	return fmt.Sprintf("%.1f%%", 100*share)
}

func micros(us float64) string {
	switch {
	case us == 0: // not measured
		return "-"
	case us < 999.5:
		return fmt.Sprintf("%.0fus", us)
	case us < 999_500:
		return fmt.Sprintf("%.3gms", us/1e3)
	}
	return fmt.Sprintf("%.1fs", us/1e6)
}

// clock writes a local time, with the date unless that is the day of now.
func clock(ms, now int64) string {
	t := time.UnixMilli(ms)
	if t.YearDay() != time.UnixMilli(now).YearDay() {
		return t.Format("Jan 2 15:04:05")
	}
	return t.Format(time.TimeOnly)
}
