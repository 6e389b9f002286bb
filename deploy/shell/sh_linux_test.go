package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// TestMain lets the tests' binary be the program, and two others for it to start.
func TestMain(m *testing.M) {
	switch filepath.Base(os.Args[0]) {
	case "sh", "cat", "grep":
		main()
	case "pid":
		fmt.Println(os.Getpid())
	case "server":
		stop := make(chan os.Signal, 1)
		signal.Notify(stop, syscall.SIGTERM, syscall.SIGINT)
		fmt.Println("ready")

		if err := os.WriteFile("saved", []byte((<-stop).String()), 0o600); err != nil {
			panic(err)
		}
	default:
		m.Run()
	}
}

// command prepares sh in a directory that has the programs, and is the whole PATH.
func command(t *testing.T, args ...string) *exec.Cmd {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	dir := t.TempDir()
	for _, name := range []string{"sh", "cat", "grep", "pid", "server"} {
		if err := os.Symlink(self, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	for name, text := range map[string]string{"script": `echo "$0 $1"`, "sourced": "              pid; pid"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}

	cmd := exec.CommandContext(t.Context(), filepath.Join(dir, "sh"), args...)
	cmd.Dir = dir
	cmd.Env = []string{"PATH=" + dir, "WORD=outer"}
	return cmd
}

func TestCommandLines(t *testing.T) {
	for _, c := range []struct {
		args  []string
		input string
		code  int
		want  string
	}{
		{[]string{"-c", "echo PONG | grep -q PONG || exit 1"}, "", 0, ""},
		{[]string{"-c", "echo NOAUTH | grep -q PONG || exit 7"}, "", 7, ""},
		{[]string{"-c", `echo "$0 $1 $(cat)"`, "name", "-e"}, "secret\n", 0, "name -e secret\n"},
		{[]string{"-lec", "false; echo reached"}, "", 1, ""},
		{[]string{"-eo", "pipefail", "-c", "--", "false | cat"}, "", 1, ""},
		{[]string{"-c", ""}, "echo input", 0, ""},
		{[]string{"script", "a"}, "", 0, "script a\n"},
		{[]string{"-s", "a"}, "echo $1", 0, "a\n"},
		{[]string{"-c", "./script a"}, "", 0, "script a\n"},
		{[]string{"-c", "grep a missing 2>&1 >/dev/null"}, "", 2, "missing"},
		{[]string{"-c", "cat <script"}, "", 0, `echo "$0 $1"`},
		{[]string{"-c", "exec cat <<END\n$WORD\nEND"}, "", 0, "outer\n"},
		{[]string{"-c", `LOCAL=1; export WORD=inner; ONCE=2 sh -c 'echo "$LOCAL,$WORD,$ONCE"'`}, "", 0, ",inner,2\n"},
		{[]string{"-c", `unset WORD; cd /; sh -c 'echo "$WORD,$(pwd -P)"'`}, "", 0, ",/\n"},
		{[]string{"-c", "curl localhost"}, "", 127, "curl"},
		{[]string{"-c", "echo 'open"}, "", 2, "quote"},
		{[]string{"-c"}, "", 2, "lacks its command"},
		{[]string{"-Z"}, "", 2, "invalid option"},
		{[]string{"/dev/zero"}, "", 2, "more than 1048576 bytes"},
		{[]string{"-i"}, "if true\nthen echo a; fi\nexit 3\n", 3, "a\n$ "},
		{[]string{"-i"}, "echo 'open", 0, "quote"},
	} {
		cmd := command(t, c.args...)
		cmd.Stdin = strings.NewReader(c.input)
		out, _ := cmd.CombinedOutput() // the exit code is compared

		if code := cmd.ProcessState.ExitCode(); (code != c.code) || !strings.Contains(string(out), c.want) || ((c.want == "") && (len(out) > 0)) {
			t.Errorf("%q: %d, %q; want %d, %q", c.args, code, out, c.code, c.want)
		}
	}
}

func TestOnlyExecAndTheLastCommandReplaceTheShell(t *testing.T) {
	// A program prints "same" if it has the shell's process, and "child" otherwise.
	for script, want := range map[string]string{
		"pid":                                  "same",
		"pid; pid":                             "child same",
		`set -- pid; true && "$@"`:             "same",
		"P=pid; false || { $P; }":              "same",
		"if false; then :; else 'pid'; fi":     "same",
		"case a in a) pid;& b) pid;; esac":     "child same",
		"for i in 1 2; do exec pid; done; pid": "same",
		"trap 'echo end' EXIT; exec pid":       "same",
		"pid || echo failed":                   "child",
		"! pid":                                "child",
		"for i in 1 2; do pid; done":           "child child",
		"(exec pid); echo end":                 "child end",
		"echo $(exec pid); echo end":           "child end",
		"exec pid | cat; echo end":             "child end",
		"f() { exec pid; }; (f); echo end":     "child end",
		"trap 'echo end' EXIT; pid":            "child end",
		"cat <(pid)":                           "child",
		". ./sourced&& pid":                    "child child same", // its first command stands where the last does here
	} {
		cmd := command(t, "-c", script)
		out, _ := cmd.CombinedOutput() // a fault is in the output

		words := strings.Fields(string(out))
		for i, word := range words {
			if word == fmt.Sprint(cmd.Process.Pid) {
				words[i] = "same"
			} else if strings.Trim(word, "0123456789") == "" {
				words[i] = "child"
			}
		}

		if got := strings.Join(words, " "); got != want {
			t.Errorf("%s: %q, want %q", script, got, want)
		}
	}
}

func TestServerBehindTheShellWasKilledBeforeItSaved(t *testing.T) {
	for script, want := range map[string]syscall.Signal{
		"server":                        syscall.SIGTERM,
		"server; echo more":             syscall.SIGINT,
		"server & wait":                 syscall.SIGINT,
		"main() { exec server; }; main": syscall.SIGINT,
	} {
		cmd := command(t, "-c", script)
		stdout, err := cmd.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}

		out := bufio.NewReader(stdout)
		if line, err := out.ReadString('\n'); line != "ready\n" {
			t.Fatalf("%s: %q, %v", script, line, err)
		}
		if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}

		// Unlike cmd.Wait, this leaves the pipe open, and returns when the shell alone has ended.
		if _, err := cmd.Process.Wait(); err != nil {
			t.Fatal(err)
		}
		saved, err := os.ReadFile(filepath.Join(cmd.Dir, "saved"))
		more, _ := io.ReadAll(out) // what was read is compared

		if (string(saved) != want.String()) || (len(more) > 0) {
			t.Errorf("%s: saved %q, %v, and printed %q; want %q", script, saved, err, more, want)
		}
	}
}

func TestCtrlCInALoopEndedThePrompt(t *testing.T) {
	cmd := command(t, "-i")
	keyboard, inErr := cmd.StdinPipe()
	stdout, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}

	screen := bufio.NewReader(stdout)
	fmt.Fprintln(keyboard, "{ echo looping; while :; do :; done; }")
	if line, err := screen.ReadString('\n'); line != "looping\n" {
		t.Fatalf("%q, %v", line, err)
	}

	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	fmt.Fprintln(keyboard, "echo alive; exit")

	rest, _ := io.ReadAll(screen) // what was read is compared
	if err := cmd.Wait(); (err != nil) || (string(rest) != "alive\n") {
		t.Errorf("%q, %v", rest, err)
	}
}
