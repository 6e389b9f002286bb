package setting

import (
	"log/slog"
	"reflect"
	"testing"
	"time"
)

func TestProfileIsOnlyOtherDefaults(t *testing.T) {
	const addr = "127.0.0.1:7001"
	sessions := []string{SessionClass}

	for name, c := range map[string]struct{ profiled, spelledOut Values }{
		"cluster": {
			Values{Addr: addr},
			Values{Addr: addr, TakeoverAfter: 5 * time.Second, SteadyAfter: time.Minute, Replicas: 1, AfterCrash: AfterCrashKeep, ReplicaRebuild: RebuildLazy, KeyClasses: sessions, SparedCollections: 0.1},
		},
		"no address": {Values{}, Values{KeyClasses: sessions, SparedCollections: 0.1}},
		"all stated": {
			Values{Addr: addr, TakeoverAfter: -1, SteadyAfter: -1, Replicas: NoReplicas, AfterCrash: AfterCrashFade, ReplicaRebuild: RebuildEager, KeyClasses: []string{}, SparedCollections: 0.75},
			Values{Addr: addr, TakeoverAfter: -1, SteadyAfter: -1, AfterCrash: AfterCrashFade, ReplicaRebuild: RebuildEager, KeyClasses: []string{}},
		},
	} {
		c.profiled.Profile = ProfileProduction
		c.profiled.Logger = slog.Default()
		c.spelledOut.Logger = slog.Default()

		got := c.profiled.WithDefaults().WithDefaults()
		if want := c.spelledOut.WithDefaults(); !reflect.DeepEqual(got, want) {
			t.Errorf("%s:\n got %+v\nwant %+v", name, got, want)
		}
		if err := got.Validate(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}

	if (Values{Profile: "prod"}).WithDefaults().Validate() == nil {
		t.Error("a misspelt profile is accepted")
	}
}
