package setting

import "reflect"

// The values of profile.
const (
	ProfileNone       = "none"
	ProfileProduction = "production"
)

// NoReplicas lets a Go program say 0 under a profile, where a zero field takes the profile's value.
const NoReplicas = -1

// SessionClass has the stock prefixes of the session stores that docs/develop/frameworks.md lists.
const SessionClass = firstSessionClass + " " + laterSessionPatterns

const (
	// firstSessionClass is the class as release 108dd9ae has it.
	firstSessionClass = "sessions high PHPREDIS_SESSION:* :1:django.contrib.sessions.* _session_id:* rack:session:* sess:* spring:session:*"
	// laterSessionPatterns yield to other classes, since operators may have given those keys a class and a quota already.
	laterSessionPatterns = "PHPREDIS_CLUSTER_SESSION:* memc.sess.key.* sf_s* sf2s* session:* 2::*"
)

// production is the profile: other defaults for ordinary keys. They would change answers that
// released programs rely on, so they apply only when asked for. A row changes as rarely as a default does.
var production = []struct {
	key, value  string
	clusterOnly bool
}{
	{key: "replicas", value: "1", clusterOnly: true},
	{key: "after-crash", value: AfterCrashKeep, clusterOnly: true},
	{key: "restart-handover", value: "on", clusterOnly: true},
	{key: "replica-rebuild", value: RebuildLazy, clusterOnly: true},
	{key: "key-classes", value: SessionClass},
	{key: "spared-collections", value: "10"},
	{key: "takeover-after", value: "5s", clusterOnly: true},
	{key: "steady-after", value: "1m", clusterOnly: true},
}

// FromProfile returns the profile's value for a key, or "". It reads addr, single and profile,
// which therefore stand in the table before every key of a profile.
func (v *Values) FromProfile(key string) string {
	if v.Profile != ProfileProduction {
		return ""
	}

	for _, row := range production {
		if row.key == key && (!row.clusterOnly || v.gossips()) {
			return row.value
		}
	}
	return ""
}

// applyProfile fills the zero fields of a Go program. It then forgets the profile, so that
// nothing else can depend on it, and a second call does not overrule NoReplicas.
func (v *Values) applyProfile() {
	if v.Profile != ProfileProduction {
		return
	}

	for _, k := range Keys(v, new(Process)) {
		text := v.FromProfile(k.Name)
		if text != "" && reflect.ValueOf(k.field).Elem().IsZero() {
			_, _ = k.Set(text) // TestProfileIsOnlyOtherDefaults checks every row
		}
	}

	if v.Replicas == NoReplicas {
		v.Replicas = 0
	}
	v.Profile = ""
}
