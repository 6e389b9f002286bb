//go:build integration

package compat

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// describeValues is put before snippets that start with "=". It makes a text of
// all values, since a reply would drop fractions, fields and what follows a nil.
const describeValues = `local function show(...) local out = {} for i = 1, select('#', ...) do local v = select(i, ...) ` +
	`if type(v) == 'table' then local t = {} for k, x in pairs(v) do t[#t+1] = show(k, x) end v = '{' .. table.concat(t, '; ') .. '}' ` +
	`elseif type(v) == 'string' then v = '"' .. v .. '"' elseif type(v) == 'function' then v = 'function' end ` +
	`out[i] = tostring(v) end return table.concat(out, ', ') end `

// snippets reads lua/testdata/snippets, where each line is a script or a comment.
// "¶" stands for LF and "¬" for CR, "=x" for a script that describes the values
// of x, and «a¦b» for two scripts, one with a and one with b.
func snippets(t *testing.T) (scripts []string) {
	t.Helper()
	files, _ := filepath.Glob("../../../lua/testdata/snippets/*.txt")
	kinds, lineEnds := 0, strings.NewReplacer("\n", "", "¶", "\n", "¬", "\r")
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			line = lineEnds.Replace(line)
			if line == "" || strings.HasPrefix(line, "-- ") {
				continue
			}
			if values, ok := strings.CutPrefix(line, "="); ok {
				line = describeValues + "return show(" + values + ")"
			}
			kinds, scripts = kinds+1, appendVariants(scripts, line)
		}
	}
	t.Logf("%d kinds of snippets, %d scripts", kinds, len(scripts))
	if kinds < 400 {
		t.Fatal("snippets are missing")
	}
	if testing.Short() {
		n := 0
		return slices.DeleteFunc(scripts, func(string) bool {
			n++
			return n%10 != 0
		})
	}
	return scripts
}

func appendVariants(scripts []string, line string) []string {
	before, rest, ok := strings.Cut(line, "«")
	if !ok {
		return append(scripts, line)
	}
	choices, after, _ := strings.Cut(rest, "»")
	for choice := range strings.SplitSeq(choices, "¦") {
		scripts = appendVariants(scripts, before+choice+after)
	}
	return scripts
}

func TestScriptsAgainstRedis(t *testing.T) { compareScripts(t, startRedis(t), scriptNode(t).Addr()) }

func compareScripts(t *testing.T, redisAddr, ourAddr string) {
	scripts := snippets(t)
	for _, proto := range []string{"2", "3"} {
		commands := [][]string{{"HELLO", proto}}
		compare := func(args ...string) { commands = append(commands, args) }
		for _, script := range scripts {
			if proto == "2" || !strings.HasPrefix(script, describeValues) {
				compare("EVAL", script, "1", "{a}k", "v1", "v2")
			}
		}
		for _, script := range scripts {
			if strings.Contains(script, "call('") || strings.HasPrefix(script, "#!") {
				compare("EVAL_RO", script, "1", "{a}k", "v1")
				compare("SCRIPT", "LOAD", script)
			}
		}
		for _, line := range []string{
			"EVAL x y", "EVAL return~1 x", "EVAL return~1 -1", "EVAL return~1 2 a", "EVAL return~1 1 a", "EVAL return~1 0", "EVAL return~1 2 {a}1 {b}1",
			"EVALSHA abc 0", "EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0", "EVALSHA E0E1F9FABFC9D4800C877A703B823AC0578FF8DB 1 {a}1",
			"SCRIPT EXISTS e0e1f9fabfc9d4800c877a703b823ac0578ff8db abc", "SCRIPT LOAD return~2", "EVALSHA 7f923f79fe76194c868d7e1d0820de36700eb649 0",
			"EVALSHA_RO 7f923f79fe76194c868d7e1d0820de36700eb649 0", "EVALSHA_RO 7F923F79FE76194C868D7E1D0820DE36700EB649 1 {a}1", "EVALSHA_RO abc 0", "EVALSHA_RO abc",
			"SCRIPT LOAD redis.call('set',KEYS[1],1)", "EVALSHA_RO c84ad0afc9ea3bd988026c3e00e58c92a3251088 1 {a}k", "SCRIPT EXISTS", "SCRIPT LOAD", "SCRIPT LOAD return~2 x",
			"COMMAND GETKEYS EVALSHA_RO x 2 {a}1 {a}2 x", "EVAL_RO", "EVAL_RO return~1 -1", "EVAL_RO return~1 2 {a}1", "EVAL_RO return~1 2 {a}1 {b}1",
			"SCRIPT KILL", "SCRIPT FLUSH FOO", "SCRIPT FLUSH", "SCRIPT EXISTS e0e1f9fabfc9d4800c877a703b823ac0578ff8db", "SCRIPT EXISTS", "SCRIPT",
			"SCRIPT FOO", "EVAL_RO return~redis.call('set','{a}k',1) 1 {a}k",
			"MULTI", "EVAL return~redis.call('incr',KEYS[1]) 1 {a}n", "INCR {a}n", "EVAL return~KEYS[1] 1 {a}n", "EXEC",
			"COMMAND GETKEYS EVAL return 2 a b c", "COMMAND GETKEYS EVAL return 0 a",
		} {
			args := strings.Fields(line)
			for i := range args {
				args[i] = strings.ReplaceAll(args[i], "~", " ")
			}
			compare(args...)
		}
		commands = slices.DeleteFunc(commands, disputed)
		want := pipelinedAs(t, judged, redisAddr, commands)
		got := pipelinedAs(t, judged, ourAddr, commands)
		for i := 1; i < len(commands); i++ {
			if got[i] != want[i] {
				line := strings.Replace(strings.Join(commands[i], " "), describeValues, "", 1)
				t.Errorf("RESP%s %q\n redis:      %s\n ring-cache: %s", proto, line, want[i], got[i])
			}
		}
	}
}
