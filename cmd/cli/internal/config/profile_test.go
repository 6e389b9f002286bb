package config

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/node/setting"
)

func withProfile(flags ...Flag) Input {
	return Input{Environ: []string{"RINGCACHE_PROFILE=Production"}, Flags: flags, Memory: machine}
}

func TestProfileFillsWhatIsNotStated(t *testing.T) {
	proxy := withProfile(Flag{"upstream", "127.0.0.1:7001"})
	redis := withProfile()
	redis.AsRedis = true

	const all = "spared-collections restart-handover key-classes replicas after-crash replica-rebuild takeover-after steady-after"
	for name, c := range map[string]struct {
		in       Input
		fills    string
		replicas int
	}{
		"cluster":     {withProfile(), all, 1},
		"stated zero": {withProfile(Flag{"replicas", "0"}, Flag{"key-classes", ""}), "spared-collections restart-handover after-crash replica-rebuild takeover-after steady-after", 0},
		"single":      {withProfile(Flag{"single", "on"}), "spared-collections key-classes", 0},
		"as Redis":    {redis, "spared-collections key-classes", 0},
		"proxy":       {proxy, "", 0},
		"turned off":  {withProfile(Flag{"profile", "none"}), "", 0},
	} {
		loaded, err := Load(c.in)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}

		var filled []string
		for _, e := range loaded.Entries {
			if e.Origin == Profile {
				filled = append(filled, e.Key)
			}
		}

		opened := setting.Values(loaded.Options).WithDefaults()
		if strings.Join(filled, " ") != c.fills || opened.Replicas != c.replicas {
			t.Errorf("%s: the profile gives %v, and the node has %d replicas", name, filled, opened.Replicas)
		}
		if hasClass := len(opened.KeyClasses) > 0; hasClass != slices.Contains(filled, "key-classes") {
			t.Errorf("%s: the node has the classes %q", name, opened.KeyClasses)
		}
		if warnings := loaded.Warnings(); len(warnings) > 0 && !c.in.AsRedis {
			t.Errorf("%s: %q", name, warnings)
		}
	}
}

func TestProfileExplainsItsSurprises(t *testing.T) {
	for flag, says := range map[Flag]string{
		{"key-classes", "locks high lock:*"}:     "to keep that one, add sessions high",
		{"link-secret", strings.Repeat("s", 32)}: "set after-crash to fade",
		{"profile", "prod"}:                      "production",
	} {
		var got string
		if c, err := Load(withProfile(flag)); err != nil {
			got = err.Error()
		} else {
			got = strings.Join(c.Warnings(), "\n")
		}

		if !strings.Contains(got, says) {
			t.Errorf("%v: %q, want %q", flag, got, says)
		}
	}
}

func TestManualListsTheProfile(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/reference/profile.md")
	if err != nil {
		t.Fatal(err)
	}
	text := strings.ReplaceAll(string(page), ":\n  - ", ": ")

	v := setting.Values{Profile: setting.ProfileProduction, Addr: ":7001"}
	for _, k := range Keys() {
		value := v.FromProfile(k.Name)
		if value != "" && !strings.Contains(text, k.Name+": "+value) {
			t.Errorf("the page lacks %s: %s", k.Name, value)
		}
	}
}
