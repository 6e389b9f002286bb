package published

import (
	"fmt"
	"os"
	"strings"
)

const endMark = "<!-- end -->"

// Hold returns an error unless the page at path has that table under that name. With update, it
// writes the table there instead.
func Hold(path, name, table string, update bool) error {
	page, err := os.ReadFile(path)
	if err != nil {
		return err
	}

	beginMark := "<!-- table " + name + " -->"
	before, rest, _ := strings.Cut(strings.ReplaceAll(string(page), "\r\n", "\n"), beginMark)
	shown, after, found := strings.Cut(rest, endMark)
	if !found {
		return fmt.Errorf("%s lacks the lines %s and %s", path, beginMark, endMark)
	}

	// Without the blank lines, Markdown takes the marks for a part of the table.
	wanted := "\n\n" + strings.TrimSpace(table) + "\n\n"
	if shown == wanted {
		return nil
	}
	if !update {
		return fmt.Errorf("%s: the table %q differs from the saved results; run make docs, which writes:%s", path, name, wanted)
	}

	return os.WriteFile(path, []byte(before+beginMark+wanted+endMark+after), 0o644)
}
