package published

import (
	"fmt"
	"os/exec"
	"strings"
)

// Commit names the code that a result is saved for. It fails in a changed tree, since nobody could
// repeat what was measured there. Saved results themselves are no change.
func Commit() (string, error) {
	commit, err := git("rev-parse", "--short=8", "HEAD")
	if err != nil {
		return "", fmt.Errorf("a saved result must name its commit; measure in a git clone: %w", err)
	}

	changed, err := git("status", "--porcelain", "--untracked-files=all", "--", ":(top)", ":(top,exclude)docs/performance/results")
	if err != nil {
		return "", err
	}
	if changed != "" {
		first, _, _ := strings.Cut(changed, "\n")
		return "", fmt.Errorf("no result is saved from a tree that differs from commit %s (%s); commit or stash the changes", commit, first)
	}

	return commit, nil
}

// Describe is Commit for a trial that is not published. It marks a changed tree, and is empty without git.
func Describe() string {
	commit, err := Commit()
	if err == nil {
		return commit
	}

	if commit, err = git("rev-parse", "--short=8", "HEAD"); err != nil {
		return ""
	}

	return commit + "-dirty"
}

// MaySave tells before a long run whether its result can be saved to path. An empty path saves nothing.
func MaySave(path string) error {
	if path == "" {
		return nil
	}

	_, err := Commit()
	return err
}

func git(args ...string) (string, error) {
	out, err := exec.Command("git", args...).Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w", args[0], err)
	}

	return strings.TrimSpace(string(out)), nil
}
