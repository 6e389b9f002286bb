package setting

import (
	"slices"
	"strings"
)

// SeeChangelog ends the error about a key or a value that an earlier release accepted.
const SeeChangelog = `"Before you upgrade" in CHANGELOG.md says what to do`

// removedKeys are the keys that the last release had. They get an error of their own, since "did you mean" would
// offer an unrelated key.
var removedKeys = []string{"classes", "mirror-reads", "miss-budget", "replica-rebuild"}

// removedValues does the same for values of keys that remain.
var removedValues = map[string]string{"policy": "priority", "profile": "none", "protected-mode": "auto", "refresh-hints": "all"}

// IsRemoved tells whether name was a key of the last release. It may be spelled as in a variable, without the prefix.
func IsRemoved(name string) bool {
	return slices.Contains(removedKeys, strings.ReplaceAll(strings.ToLower(name), "_", "-"))
}
