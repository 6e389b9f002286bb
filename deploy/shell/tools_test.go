package main

import (
	"os"
	"strings"
	"testing"
)

const report = "PONG\nrole:primary\nloading:0\na+b (c)\nPONGS x.y\n\n2*3 a^b $5\r\nback\\slash"

// The expected results are those of GNU's grep.
func TestGrep(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("f", []byte("PONG\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		args string // with commas between them
		code int
		out  string
	}{
		{"PONG", 0, "PONG\nPONGS x.y\n"},
		{"-q,PONG", 0, ""},
		{"PONG,--quiet", 0, ""},
		{"-q,NOAUTH", 1, ""},
		{"-ix,pong", 0, "PONG\n"},
		{"-w,PONG", 0, "PONG\n"},
		{`\<PONG\>`, 0, "PONG\n"},
		{"-c,NOAUTH", 1, "0\n"},
		{"-vc,PONG", 0, "6\n"},
		{"-m1,-n,ing", 0, "3:loading:0\n"},
		{"-o,[[:digit:]]*", 0, "0\n2\n3\n5\n"},
		{`^PONG$\|NOAUTH`, 0, "PONG\n"},
		{"PONG|NOAUTH", 1, ""},
		{"-E,^(PONG|NOAUTH)$", 0, "PONG\n"},
		{"-e,role,-e,loading", 0, "role:primary\nloading:0\n"},
		{"a+b (c)", 0, "a+b (c)\n"},
		{`-o,\(PO\)\{1\}NGS\?`, 0, "PONG\nPONGS\n"},
		{"-o,*3 a^b $5", 0, "*3 a^b $5\n"},
		{"5$", 1, ""},
		{`[\]`, 0, "back\\slash\n"},
		{"-F,.", 0, "PONGS x.y\n"},
		{"-c,", 0, "8\n"},
		{"-x,PONG,f,f", 0, "f:PONG\nf:PONG\n"},
		{"PONG,missing,f", 2, "f:PONG\n"},
		{"-q,PONG,missing,f", 0, ""},
		{"-E,(", 2, ""},
		{"-q", 2, ""},
	} {
		var out, complaints strings.Builder
		code := grep(strings.Split(c.args, ","), streams{strings.NewReader(report), &out, &complaints})

		if (code != c.code) || (out.String() != c.out) || ((code == exitUsage) && (complaints.Len() == 0)) {
			t.Errorf("%s: %d, %q, %q; want %d, %q", c.args, code, &out, &complaints, c.code, c.out)
		}
	}
}

func TestToolsNameTheirFlags(t *testing.T) {
	var complaints strings.Builder
	std := streams{err: &complaints}

	if (grep([]string{"-P", "a"}, std) != exitUsage) || (cat([]string{"-n"}, std) != exitUsage) {
		t.Error("an unknown flag was accepted")
	}
	if text := complaints.String(); !strings.Contains(text, "has -E -F") || !strings.Contains(text, "only the names") {
		t.Error(text)
	}
}

func TestCatGoesOnAfterAMissingFile(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("f", []byte("\x00secret"), 0o600); err != nil {
		t.Fatal(err)
	}

	var out, complaints strings.Builder
	code := cat([]string{"f", "missing", "-"}, streams{strings.NewReader(" input"), &out, &complaints})

	if (code != exitFailed) || (out.String() != "\x00secret input") || !strings.Contains(complaints.String(), "missing") {
		t.Errorf("%d, %q, %q", code, &out, &complaints)
	}
}

func FuzzPattern(f *testing.F) {
	for _, seed := range []string{`^a\|b$`, `[]\[:alpha:]]*`, `\(*\)\`, "[", "a\nb"} {
		f.Add(seed, true)
		f.Add(seed, false)
	}

	f.Fuzz(func(t *testing.T, text string, extended bool) {
		p, err := compile([]string{text}, patternOptions{extended: extended, wholeWords: true})
		if err != nil {
			return
		}

		for _, match := range p.find([]byte(text)) {
			if !strings.Contains(text, string(match)) {
				t.Errorf("%q is no part of %q", match, text)
			}
		}
	})
}
