package redisconf

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// Rewrite returns the text of a file with new values, by key. A value replaces the line that decides
// it. If there is none, or an include could override it, the value goes to the end, below head.
func Rewrite(text, head string, values map[string]string) string {
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if key == "save" { // its lines add up, so none of the old ones may stay
			lines = withoutDirectives(lines, key)
		}

		line := lineFor(key, values[key])
		if at := decidingLine(lines, key); at >= 0 {
			lines[at] = line
			continue
		}

		if !slices.Contains(lines, head) {
			lines = append(lines, head)
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n") + "\n"
}

// ReplaceUsers returns the text of a file with other users, which are lines of an ACL file. They go to
// the end, below head.
func ReplaceUsers(text, head string, users []string) string {
	lines := withoutDirectives(strings.Split(strings.TrimSuffix(text, "\n"), "\n"), "user users")
	if len(users) > 0 && !slices.Contains(lines, head) {
		lines = append(lines, head)
	}

	for _, user := range users {
		if strings.ContainsAny(user, `"'`) {
			user = Line(strings.Split(user, " ")...)
		}
		lines = append(lines, user)
	}
	return strings.Join(lines, "\n") + "\n"
}

func withoutDirectives(lines []string, names string) []string {
	return slices.DeleteFunc(lines, func(line string) bool {
		words, _ := resp.Words(strings.ToLower(line))
		return len(words) > 0 && among(names, words[0])
	})
}

func decidingLine(lines []string, key string) int {
	for i, line := range slices.Backward(lines) {
		words, _ := resp.Words(strings.ToLower(line))
		switch {
		case len(words) == 0:
		case words[0] == "include":
			return -1
		case cmp.Or(renamed[words[0]], words[0]) == key:
			return i
		}
	}
	return -1
}

// lineFor uses Redis's words where it has some, so that the file can still start a Redis.
func lineFor(key, value string) string {
	if key == "save" && value != "" {
		return key + " " + value
	}
	if key == "policy" && among("lru lfu", value) {
		value = "allkeys-" + value
	}

	for name, own := range renamed {
		if own == key && !strings.HasPrefix(name, "commandlog-") && key != "lua-time-limit" { // older servers lack those names
			return Line(name, value)
		}
	}
	return Line(key, value)
}
