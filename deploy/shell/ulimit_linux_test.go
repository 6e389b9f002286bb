package main

import (
	"strings"
	"testing"
)

func TestUlimitSetsTheLimitsOfLaterPrograms(t *testing.T) {
	const ofProgram = `; grep 'open files' /proc/self/limits | grep -oE '[0-9]+ +files'`

	for script, want := range map[string]string{
		"ulimit -n 300; ulimit -Sn; ulimit -H -n":    "300 300",
		"ulimit -n 300" + ofProgram:                  "300 files",
		"ulimit -n 300; ulimit -Sn 200; ulimit -n":   "200",
		"ulimit -n 300; ulimit -Sn 200; ulimit -Hn":  "300",
		"ulimit -Sn 200; exec sh -c 'ulimit -n'":     "200", // Go's runtime raises its own
		"ulimit -Sn 200; sh -c 'ulimit -n'; true":    "200",
		"ulimit -c 0 -n 300; ulimit -c -n":           "core file size (blocks) -c 0 open files -n 300",
		"ulimit -n 300; ulimit -a | grep open":       "open files -n 300",
		"ulimit 4096; ulimit; ulimit -f":             "4096 4096",
		"ulimit -n 300; ulimit -Sn hard; ulimit -n":  "300",
		`ulimit -n 300; echo "$(command ulimit -n)"`: "300",

		"ulimit -n many 2>&-; echo $?":                "1",
		"ulimit -n 1 2 2>&-; echo $?":                 "2",
		"ulimit -z 2>&-; echo $?":                     "2",
		"ulimit -n 300; ulimit -Sn 301 2>&-; echo $?": "1",
		"ulimit -n unlimited 2>&1 | grep -c ulimits":  "1",
	} {
		out, err := command(t, "-c", script).CombinedOutput()

		if got := strings.Join(strings.Fields(string(out)), " "); (got != want) || (err != nil) {
			t.Errorf("%s: prints %q, %v; want %q", script, got, err, want)
		}
	}
}
