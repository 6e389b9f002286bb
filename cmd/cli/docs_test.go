package cli

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/internal/testkit/golden"
)

// commandRows returns a row of a Markdown table for each command below parent, at any depth.
func commandRows(parent *cobra.Command) string {
	var rows strings.Builder
	for _, cmd := range parent.Commands() {
		if !cmd.IsAvailableCommand() {
			continue
		}

		usage := strings.TrimPrefix(parent.CommandPath()+" "+cmd.Use, "ringcache ")
		fmt.Fprintf(&rows, "| `%s` | %s |\n", strings.ReplaceAll(usage, "|", `\|`), cmd.Short)
		rows.WriteString(commandRows(cmd))
	}

	return rows.String()
}

// TestDocsCurrent keeps the manual's table of commands equal to the program's help.
func TestDocsCurrent(t *testing.T) {
	const path = "../../docs/reference/command-line.md"
	const head = "| command | what it does |\n|---|---|\n"

	page, err := os.ReadFile(path)
	before, rest, found := strings.Cut(string(page), head)
	if err != nil || !found {
		t.Fatalf("no table of commands in %s: %v", path, err)
	}
	_, after, _ := strings.Cut(rest, "\n\n")

	golden.Page(t, path, before+head+commandRows(newRoot())+"\n"+after)
}
