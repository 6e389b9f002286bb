package manual

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/testkit/binarytest"
)

var (
	// A command of the program, with up to two words of its name, and the rest of its line.
	programCall = regexp.MustCompile(`(?m)(?:^|[ '/])ringcache(?::[\d.]+)? +([a-z][a-z-]*(?: +[a-z][a-z-]*)*)(?:$|( [^|&;#\n]*))`)
	longFlag    = regexp.MustCompile(` (--[a-z][a-z0-9-]*)`)
	makeCall    = regexp.MustCompile(`(?m)^make ((?:[a-z-]+ ?)+)`)
)

// TestCommandsAndFlagsExist is all that the blocks outside the guides get, and those that need
// Docker, Kubernetes or systemd.
func TestCommandsAndFlagsExist(t *testing.T) {
	binary := binarytest.Path(t)
	targets := "\n" + read(t, root+"/Makefile") + read(t, root+"/scripts/experiments.mk")
	helps := map[string]string{}
	for _, b := range readBlocks(t, slices.Concat(guides, otherPages)...) {
		if !b.isShell() {
			continue
		}
		text := strings.ReplaceAll(comment.ReplaceAllString(b.text, ""), "\\\n", "")
		for _, m := range makeCall.FindAllStringSubmatch(text, -1) {
			for target := range strings.FieldsSeq(m[1]) {
				if !strings.Contains(targets, "\n"+target+":") {
					t.Errorf("%s: make has no target %s", b, target)
				}
			}
		}
		for _, m := range programCall.FindAllStringSubmatch(text, -1) {
			words := strings.Fields(m[1])
			name := strings.Join(words, " ")
			if helps[name] == "" {
				helps[name] = help(binary, words)
			}
			if !strings.Contains(helps[name], "\n  ringcache "+words[0]) {
				t.Errorf("%s: ringcache %s: %s", b, name, helps[name])
			}
			own, _, _ := strings.Cut(m[2], "' ") // the command may be another one's argument
			for _, flag := range longFlag.FindAllStringSubmatch(own, -1) {
				if !regexp.MustCompile(`(?m)^ +(-\w, )?` + flag[1] + `[ \[]`).MatchString(helps[name]) {
					t.Errorf("%s: ringcache %s has no flag %s", b, name, flag[1])
				}
			}
		}
	}
}

// help returns a command's help with all its flags, or the complaint about its name.
func help(binary string, words []string) string {
	out, err := exec.Command(binary, append(words, "--help")...).CombinedOutput()
	if err == nil && strings.Contains(string(out), "--help-all") {
		out, err = exec.Command(binary, append(words, "--help-all")...).CombinedOutput()
	}
	if err != nil {
		return fmt.Sprintf("%v: %q", err, out)
	}
	return string(out)
}
