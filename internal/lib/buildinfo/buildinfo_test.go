package buildinfo

import "testing"

func TestBuildIsNamedAfterTheVersionFile(t *testing.T) {
	for module, want := range map[string]string{
		"":                                     "v1.3.0-DEV",
		"(devel)":                              "v1.3.0-DEV",
		"v0.0.0-20261226005647-c39995ac799b":   "v1.3.0-DEV.20261226005647.gc39995a",
		"v1.2.1-0.20261226005647-c39995ac799b": "v1.3.0-DEV.20261226005647.gc39995a",
		"v1.2.1-0.20261226005647-c39995ac799b+dirty": "v1.3.0-DEV.20261226005647.gc39995a+dirty",
		"v1.3.0":       "v1.3.0",
		"v1.3.0+dirty": "v1.3.0+dirty",
		"v1.3.0-rc.1":  "v1.3.0-rc.1",
		// After a tag of this version, Go's own name sorts behind that tag, and ours would not.
		"v1.3.0-rc.1.0.20261226005647-c39995ac799b": "v1.3.0-rc.1.0.20261226005647-c39995ac799b",
		"v1.3.1-0.20261226005647-c39995ac799b":      "v1.3.1-0.20261226005647-c39995ac799b",
	} {
		if got := buildName("1.3.0", module); got != want {
			t.Errorf("module version %q is called %s, want %s", module, got, want)
		}
	}
}
