package setting

// The values of replica-rebuild.
const (
	RebuildEager  = "eager"
	RebuildGentle = "gentle"
	RebuildLazy   = "lazy"
)

// RebuildsEagerly tells whether a value of replica-rebuild is the default, which a Go program may leave empty.
func RebuildsEagerly(value string) bool { return value == "" || value == RebuildEager }
