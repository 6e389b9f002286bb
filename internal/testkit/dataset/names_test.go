package dataset

import (
	"regexp"
	"testing"
)

func TestNamesLookLikeTheirKindAndNeverRepeat(t *testing.T) {
	shapes := map[string]string{
		"numbers": `-?\d+`,
		"uuids":   `[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`,
		"words":   `[a-z]+(-[a-z]+){2,4}`,
		"urls":    `https://example\.com/[a-z]+/[a-z-]+(\?page=\d)?`,
	}

	for _, kind := range NameKinds {
		shape := regexp.MustCompile("^" + shapes[kind] + "$")
		seen := map[string]bool{}

		for id := -1000; id < 5000; id++ {
			name := Name(kind, id)
			if seen[name] || !shape.MatchString(name) {
				t.Fatalf("%s: %d is named %q; seen before: %v", kind, id, name, seen[name])
			}
			seen[name] = true
		}
	}
}
