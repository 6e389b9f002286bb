package config

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node/setting"
)

func loadValues(t *testing.T, flags ...Flag) setting.Values {
	t.Helper()

	loaded, err := Load(Input{Flags: flags, Memory: &Memory{Bytes: 8 << 30}})
	if err != nil {
		t.Fatal(err)
	}

	v := setting.Values(loaded.Options).WithDefaults()
	v.Logger = nil

	return v
}

func TestServersAndEmbeddedNodesHaveTheProductionDefaults(t *testing.T) {
	for name, v := range map[string]setting.Values{
		"a server":         loadValues(t),
		"an embedded node": setting.Values{Addr: "127.0.0.1:7001"}.WithDefaults(),
	} {
		got := []any{v.Replicas, v.AfterCrash, v.TakeoverAfter, v.SteadyAfter, v.AwaitMembers, v.SparedCollections}
		want := []any{1, "keep", 5 * time.Second, time.Minute, 20 * time.Second, 0.75}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s has %v, want %v", name, got, want)
		}
	}
}

func TestProfileProductionChangesNothing(t *testing.T) {
	if with, without := loadValues(t, Flag{"profile", "production"}), loadValues(t); !reflect.DeepEqual(with, without) {
		t.Errorf("with the profile %+v\nwithout %+v", with, without)
	}
}

func TestStatedZeroIsNotTakenForTheDefault(t *testing.T) {
	v := loadValues(t, Flag{"replicas", "0"}, Flag{"await-members", "0"}, Flag{"takeover-after", "0"}, Flag{"steady-after", "0"})
	if (v.Replicas > 0) || (v.AwaitMembers > 0) || (v.TakeoverAfter > 0) || (v.SteadyAfter > 0) {
		t.Errorf("a setting is still on: %+v", v)
	}

	if single := loadValues(t, Flag{"single", "on"}); single.Replicas > 0 {
		t.Errorf("a single node has %d replicas", single.Replicas)
	}
}

func TestRemovedSettingsPointToTheChangelog(t *testing.T) {
	changelog, err := os.ReadFile("../../../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}

	for key, value := range map[string]string{
		"miss-budget": "1", "replica-rebuild": "lazy", "mirror-reads": "0", "classes": "a:=high",
		"profile": "none", "policy": "priority", "protected-mode": "auto", "refresh-hints": "all",
	} {
		file := filepath.Join(t.TempDir(), "ring.yaml")
		if err := os.WriteFile(file, []byte(key+`: "`+value+`"`), 0o600); err != nil {
			t.Fatal(err)
		}

		conf := filepath.Join(t.TempDir(), "redis.conf")
		if err := os.WriteFile(conf, []byte("port 6379\n"+key+" "+value+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}

		for source, in := range map[string]Input{
			"file":      {File: file},
			"directive": {File: conf},
			"variable":  {Environ: []string{(&setting.Key{Name: key}).Env() + "=" + value}},
			"flag":      {Flags: []Flag{{key, value}}},
		} {
			if _, err := Load(in); (err == nil) || !strings.Contains(err.Error(), "CHANGELOG.md") {
				t.Errorf("%s as a %s gives %v, want an error that names the changelog", key, source, err)
			}
		}

		_, steps, _ := strings.Cut(string(changelog), "### Before you upgrade")
		steps, _, _ = strings.Cut(steps, "\n### ")
		if !strings.Contains(steps, "`"+key) {
			t.Errorf("the changelog has no step for %s", key)
		}
	}
}
