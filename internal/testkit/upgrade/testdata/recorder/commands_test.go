package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// TestListCommands is copied beside the commands of a release. Unlike --help it sees hidden flags.
func TestListCommands(t *testing.T) {
	values := map[string]string{"duration": "1s", "format": "json", "float64": "0.5", "stringSlice": "a,b", "intSlice": "1,2"}
	var out strings.Builder
	var list func(cmd *cobra.Command, path []string)
	list = func(cmd *cobra.Command, path []string) {
		words := path[:len(path):len(path)]
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			value, known := values[f.Value.Type()]
			switch {
			case f.NoOptDefVal != "":
				value = ""
			case known:
				value = "=" + value
			default:
				value = "=1"
			}
			words = append(words, "--"+f.Name+value)
			if f.Shorthand != "" {
				words = append(words, "-"+f.Shorthand+value)
			}
		})
		out.WriteString(strings.Join(words, " ") + "\n")
		for _, alias := range cmd.Aliases {
			out.WriteString(strings.Join(path[:len(path)-1], " ") + " " + alias + " = " + strings.Join(path, " ") + "\n")
		}
		for _, sub := range cmd.Commands() {
			list(sub, append(path[:len(path):len(path)], sub.Name()))
		}
	}
	for _, cmd := range newRoot().Commands() {
		list(cmd, []string{cmd.Name()})
	}
	if err := os.WriteFile(os.Getenv("COMMANDS_FILE"), []byte(out.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}
