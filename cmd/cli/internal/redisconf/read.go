// Package redisconf owns Redis's way of being configured: the syntax of a redis.conf (this file), what
// becomes of each directive (table.go), and their translation into the keys of package setting.
//
// It never checks the value of a key, which package config does, and never repeats a password in a
// fault. It keeps no state, so any goroutine may call it.
package redisconf

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/ringcache/ringcache/internal/lib/textfile"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

const (
	maxFile     = 1 << 20 // bytes; Redis's stock file has a tenth of that
	maxIncludes = 100     // files in all, which also ends a circle
)

// Layer says which values a setting overrides. Variables come between File and Flag.
type Layer int

// The layers, the weakest first.
const (
	Default Layer = iota
	File
	Flag
)

// Directive is one line of a file, or one flag.
type Directive struct {
	Name  string // in lower case
	Args  []string
	Where string // "redis.conf:12" or "--port"
	Layer Layer
}

func (d Directive) value() string { return strings.Join(d.Args, " ") }

func (d Directive) given() bool { return d.Name != "" }

// Fault is a directive that cannot be used, with the reason and the way out.
type Fault struct{ Where, Name, What string }

// Source collects directives in the order in which Redis reads them. The zero value is ready.
type Source struct {
	Directives []Directive

	faults   []Fault
	dir      string // where Redis would be by now: it changes its directory at each "dir"
	includes int
}

// directiveLine matches what no YAML mapping begins with: a word and a space, but no colon.
var directiveLine = regexp.MustCompile(`^([\w-]+)[\s\x{a0}]+[^:\s]|^(?i:bind)\s+::`)

// Recognize reports whether a file is a redis.conf, and so not YAML.
func Recognize(name string, text []byte) bool {
	extension := strings.ToLower(filepath.Ext(name))
	if extension == ".yaml" || extension == ".yml" {
		return false
	}

	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if line != "" && line[0] != '#' {
			return line[0] != '-' && directiveLine.MatchString(line)
		}
	}
	return false
}

// AddFile reads the text of a file, and the files that it includes.
func (s *Source) AddFile(name string, text []byte) { s.addLines(name, text, File) }

// AddFlag adds a flag, given as its name and its values.
func (s *Source) AddFlag(words []string) {
	name := strings.ToLower(words[0])
	s.add(Directive{name, words[1:], "--" + name, Flag})
}

func (s *Source) addLines(name string, text []byte, layer Layer) {
	for i, line := range strings.Split(string(text), "\n") {
		line = strings.Trim(line, " \t\r\v\f")
		if bare := strings.TrimSpace(line); bare == "" || bare[0] == '#' {
			continue
		}

		d := Directive{Where: fmt.Sprintf("%s:%d", name, i+1), Layer: layer}
		words, ok := resp.Words(line)
		switch {
		case !ok:
			s.refuse(d, "has unbalanced quotes; close them, and leave a space after the closing one")
		case strings.Contains(words[0], "\u00a0"):
			s.refuse(d, "has a no-break space, as in text copied from a web page; replace it with a plain space")
		default:
			d.Name = strings.ToLower(words[0])
			d.Args = words[1:]
			s.add(d)
		}
	}
}

var plainName = regexp.MustCompile(`^[\w.-]{1,64}$`)

func (s *Source) add(d Directive) {
	switch {
	case !plainName.MatchString(d.Name): // it may be "requirepass=secret"
		if strings.HasPrefix(d.Where, "--") {
			d.Where = "a flag"
		}
		s.refuse(Directive{Where: d.Where}, "is no directive; write a name, a space and the value, without a colon or an equals sign")
	case d.Name == "include" && len(d.Args) == 1:
		s.include(d)
	case d.Name == "dir" && len(d.Args) == 1:
		s.dir = s.path(d.Args[0])
		fallthrough
	default:
		s.Directives = append(s.Directives, d)
	}
}

func (s *Source) include(d Directive) {
	names := []string{s.path(d.Args[0])}
	if strings.ContainsAny(d.Args[0], "*?[") {
		var err error
		if names, err = filepath.Glob(names[0]); err != nil {
			s.refuse(d, "%v; correct the wildcards", err)
		}
	}

	for _, name := range names {
		s.includes++
		if s.includes == maxIncludes+1 {
			s.refuse(d, "more than %d files are included; check that none includes itself", maxIncludes)
		}
		if s.includes > maxIncludes {
			return
		}

		text, err := textfile.ReadUpTo(name, maxFile)
		if err != nil {
			s.refuse(d, "%v; as in Redis, a relative path starts at the working directory or an earlier dir", err)
			continue
		}
		s.addLines(name, text, d.Layer)
	}
}

// path returns the file that Redis would open for a name.
func (s *Source) path(name string) string {
	if name == "" || filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(s.dir, name)
}

func (s *Source) refuse(d Directive, format string, a ...any) {
	s.faults = append(s.faults, Fault{d.Where, d.Name, fmt.Sprintf(format, a...)})
}

// Line writes words so that Redis reads them back as they are.
func Line(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = quote(word)
	}
	return strings.Join(quoted, " ")
}

func quote(word string) string {
	if plainName.MatchString(word) {
		return word
	}

	out := []byte{'"'}
	for _, c := range []byte(word) {
		if c < ' ' || c > '~' || c == '"' || c == '\\' {
			out = fmt.Appendf(out, `\x%02x`, c)
		} else {
			out = append(out, c)
		}
	}
	return string(out) + `"`
}
