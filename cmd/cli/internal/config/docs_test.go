package config

import (
	"fmt"
	"regexp"
	"slices"
	"sort"
	"strings"
)

// linkPages turns the paths of pages in a help text into links.
func linkPages(usage string) string {
	return regexp.MustCompile(`docs/([\w/-]+\.md)(#[\w-]+)?`).ReplaceAllString(usage, "[$1](../$1$2)")
}

// Markdown is docs/reference/configuration.md, written from the table of keys.
func Markdown() string {
	var b strings.Builder
	b.WriteString(docsHead)

	// The keys that name a secret's file end the table, but belong under the heading of their secret.
	rank := map[string]int{}
	for i := range slices.Backward(keys) {
		rank[keys[i].Group] = i
	}
	grouped := slices.Clone(keys)
	sort.SliceStable(grouped, func(i, j int) bool { return rank[grouped[i].Group] < rank[grouped[j].Group] })

	group := ""
	for i := range grouped {
		k := &grouped[i]
		if k.Group != group {
			group = k.Group
			fmt.Fprintf(&b, "\n## %s\n", group)
		}
		fmt.Fprintf(&b, "\n### `%s`\n\n%s.\n\n", k.Name, linkPages(strings.ToUpper(k.Usage[:1])+k.Usage[1:]))
		row := func(name, value string) {
			if value != "" {
				fmt.Fprintf(&b, "- %s: %s\n", name, value)
			}
		}
		kind := k.Type
		if len(k.Choices) > 0 {
			kind += " `" + strings.Join(k.Choices, "`, `") + "`"
		}
		row("kind", kind)
		row("limit", k.Limit)
		if k.Default == "" {
			row("default", "none")
		} else {
			row("default", "`"+k.Default+"`")
		}
		if k.UnlessSame != "" {
			b.WriteString("- must be the same on all nodes\n")
		}
		row("example", "`"+k.Name+": "+k.Example+"`")
	}
	return b.String()
}

const docsHead = `# Configuration

<!-- Written by make docs from cmd/cli/internal/config; a test keeps it current. -->

A value comes from a flag, else from the environment, else from the YAML file
(` + "`--config FILE` or `RINGCACHE_CONFIG`" + `), else from its default. The names are the
same everywhere: ` + "`max-memory`" + ` in YAML, ` + "`--max-memory`" + ` as a flag,
` + "`RINGCACHE_MAX_MEMORY`" + ` as a variable. A node or proxy logs a warning when a variable
overrides a value of the file. Commands that connect have
[variables of their own](command-line.md#connecting).

    addr: 10.0.0.1:7001
    seeds: [10.0.0.2:7001, 10.0.0.3:7001]
    cluster-secret: a long random string
    max-memory: 60%
    log-format: json

Unknown keys, unknown ` + "`RINGCACHE_`" + ` variables and values out of range are errors;
all of them are reported at once, with file, line and column. An empty variable
counts as unset. Variables that Kubernetes sets for a service called
` + "`ringcache`" + ` are skipped.

    ringcache config check ring.yaml     # is this file valid?
    ringcache config show                # effective values and where each came from

**Sizes** take units in any case, as in Redis: ` + "`k`, `m`, `g`, `t`" + ` are decimal (1k = 1000),
` + "`kb`, `mb`, `gb`, `tb`" + ` and ` + "`kib`, `mib`, `gib`, `tib`" + ` binary (1kb = 1024); a bare number is bytes.
**Durations** need a unit: ` + "`500ms`, `5s`, `2m`" + `. **Lists** are comma-separated, in YAML
also a sequence. Secrets are better kept in the file or the environment than in a
flag, which other users of the machine can see.

**Settings that must be the same on all nodes** say so below. ` + "`cluster status`" + ` and a joining node's log name each that differs.

**Secrets from files.** Every secret has a second key that names a file with its value, as in
` + "`password-file`, `--cluster-secret-file` or `RINGCACHE_PASSWORD_FILE`" + `. The file is read at the start
and must not be empty. A list has one item on each line.

A node also takes [a redis.conf and Redis's flags](../start/replace-redis.md).
`
