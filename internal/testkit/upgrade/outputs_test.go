package upgrade

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

const tourFile = "testdata/recorder/tour.txt"

// stop is one request of a tour, with the lines of the shape that its answer must have.
type stop struct {
	request string
	want    []string
}

// parseTour reads requests, each followed by its indented lines.
func parseTour(text string) (tour []stop) {
	for line := range strings.Lines(text) {
		switch trimmed := strings.TrimSpace(line); {
		case trimmed == "" || line[0] == '#':
		case line[0] == '\t':
			last := &tour[len(tour)-1]
			last.want = append(last.want, trimmed)
		default:
			tour = append(tour, stop{request: trimmed})
		}
	}
	return tour
}

// travel makes each request of a tour, and returns the shapes of the answers. It repeats one until
// every wanted line has been seen, because many figures appear only after a second or two.
func travel(t *testing.T, binary string, tour []stop) (shapes []shape) {
	d := deploy(t, binary)
	for _, s := range tour {
		seen, patience := shape{}, time.Minute
		if t.Failed() {
			patience = 20 * time.Second
		}
		err := proc.PollEach(t.Context(), 200*time.Millisecond, patience, d.attempt(s, seen))
		if err != nil {
			t.Errorf("%s: %v", s.request, err)
		}
		shapes = append(shapes, seen)
	}
	return shapes
}

func TestReleasedRequestsKeepTheirFieldsOrAreInTheChangelog(t *testing.T) {
	t.Parallel() // most of a tour is waiting

	// A tour waits long for each missing field, so those that may be missing are not asked for.
	changes := readChangelog(t)
	tour := parseTour(readText(t, recordDir, "outputs.txt"))
	for i := range tour {
		tour[i].want = slices.DeleteFunc(tour[i].want, func(line string) bool { return changes.names(fieldOf(line)) })
	}

	travel(t, current, tour)
	if t.Failed() {
		t.Log("If users gain by that, name each missing field in CHANGELOG.md, with the step that they must take.")
	}
}

// fieldOf returns the name in a line of a shape: the last one, apart from a type or a label.
func fieldOf(line string) string {
	line = regexp.MustCompile(` (string|number|boolean|integer|double|gauge|counter|histogram|summary|keys [-\d ]+)$|\{\w+\}$`).ReplaceAllString(line, "")

	names := regexp.MustCompile(`[\w-]+`).FindAllString(line, -1)
	if len(names) == 0 {
		return line
	}

	return names[len(names)-1]
}

// recordOutputs records what three tours have in common, which leaves out what depends on timing.
func recordOutputs(t *testing.T, r release) {
	plan := readText(t, tourFile)
	tour := parseTour(plan)
	var common []shape
	for round := range 3 {
		t.Run(fmt.Sprint("tour ", round+1), func(t *testing.T) {
			shapes := travel(t, r.binary, tour)
			if round == 0 {
				common = shapes
			}
			for i := range common {
				maps.DeleteFunc(common[i], func(line string, _ bool) bool { return !shapes[i][line] })
			}
		})
		if t.Failed() {
			return
		}
	}
	text := "# What commit " + r.commit + " answered to each request, in this order: the names and types of the fields.\n"
	for i, s := range tour {
		text += "\n" + s.request + "\n"
		for _, line := range common[i].lines() {
			text += "\t" + line + "\n"
		}
	}
	r.write(t, "outputs.txt", text)
	for _, request := range leftOut(t, r, plan+text) {
		t.Errorf("%s: add %q, or a comment that begins with it and says why not", tourFile, request)
	}
}

// leftOut returns the commands with JSON output and the subcommands of RING that a tour lacks.
func leftOut(t *testing.T, r release, text string) (requests []string) {
	for line := range strings.Lines(readText(t, r.dir, "commands.txt")) {
		command, flags, _ := strings.Cut(line, " -")
		if strings.Contains(flags, "-output=") && !regexp.MustCompile(`(?m)^(# )?cli `+command+` .*-o json`).MatchString(text) {
			requests = append(requests, "cli "+command+" -o json")
		}
	}
	for _, m := range regexp.MustCompile(`\tring\|(\w+) keys`).FindAllStringSubmatch(text, -1) {
		request := " RING " + strings.ToUpper(m[1])
		if !regexp.MustCompile(`(?m)^(# )?\w+( refuses)?` + request + `\b`).MatchString(text) {
			requests = append(requests, "node"+request)
		}
	}
	slices.Sort(requests)
	return slices.Compact(requests)
}
