package setting

import (
	"errors"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/diagnostics"
	"github.com/ringcache/ringcache/internal/lib/errs"
)

func machine() (Memory, error) { return Memory{8 << 30, "machine"}, nil }

// TestTable checks the table itself: every default and example is a value,
// and every row says enough.
func TestTable(t *testing.T) {
	seen := map[string]bool{}
	for _, k := range Keys(new(Values), &Process{Memory: machine}) {
		if seen[k.Name] {
			t.Errorf("%s stands twice", k.Name)
		}
		seen[k.Name] = true
		if k.Usage == "" || k.Example == "" || k.Group == "" || k.Type == "" || strings.HasSuffix(k.Usage, ".") {
			t.Errorf("%s says too little, or its usage ends with a full stop", k.Name)
		}
		if _, err := k.Set(k.Example); err != nil {
			t.Errorf("%s: example: %v", k.Name, err)
		}
		if _, err := k.Set(k.Default); err != nil {
			t.Errorf("%s: default: %v", k.Name, err)
		}
	}
}

func TestEachKeyHasItsOwnField(t *testing.T) {
	var all struct {
		Values
		Process
	}
	seen := map[string]string{}
	for _, k := range Keys(&all.Values, &all.Process) {
		name := fieldName(reflect.ValueOf(&all).Elem(), k.field)
		if name == "" || seen[name] != "" {
			t.Errorf("%s sets field %q, as does %q", k.Name, name, seen[name])
		}
		seen[name] = k.Name
	}
}

func TestDefaultsOfPrograms(t *testing.T) {
	v := Values{Weight: -1}.WithDefaults()
	if v.Addr != "" || v.KeepJoining || v.Policy != "" || v.ProbeTimeout != 0 || v.DrainTimeout != 0 {
		t.Errorf("a default of the server applies: %+v", v)
	}
	if again := v.WithDefaults(); !reflect.DeepEqual(v, again) {
		t.Errorf("first %+v, then %+v", v, again)
	}
}

func TestProgramsMayExceedTheRangesOfText(t *testing.T) {
	v := Values{MaxMemory: 2048, MaxValue: 1000, JoinTimeout: time.Hour, JoinTime: 1, WarmBytes: 1, OutputLimit: 1, BufferLimit: 1,
		SparedCollections: 0.001, MaxClients: 1 << 30, Password: strings.Repeat("p\n", 2000), ClusterSecret: strings.Repeat("\x00", 2000)}
	if err := v.WithDefaults().Validate(); err != nil {
		t.Error(err)
	}
}

func TestFaultsNameTheField(t *testing.T) {
	for field, values := range map[string][]Values{
		"JoinSteps":            {{JoinSteps: -1}, {JoinSteps: 65}},
		"ReplicaMemory":        {{ReplicaMemory: -0.1}, {ReplicaMemory: 1.1}, {ReplicaMemory: math.NaN()}},
		"JoinTime":             {{JoinTime: -1}},
		"DrainTimeout":         {{DrainTimeout: -1}},
		"Weight":               {{Weight: 101}, {Weight: math.NaN()}},
		"Replicas":             {{Replicas: -2}, {Replicas: 9}},
		"IO":                   {{IO: "STD"}},
		"Loops":                {{Loops: 257}},
		"ClusterName":          {{ClusterName: "a\nb"}, {ClusterName: strings.Repeat("n", 129)}},
		"Users":                {{Users: []string{"a on", "a off"}}},
		"KeyspaceEvents":       {{KeyspaceEvents: "?"}},
		"Diagnostics.SlowKept": {{Diagnostics: diagnostics.Options{SlowKept: 10_001}}},
	} {
		for i, v := range values {
			if err := v.WithDefaults().Validate(); !errors.Is(err, errs.ErrConfig) || !strings.Contains(err.Error(), " "+field+" (") {
				t.Errorf("%s, case %d: %v", field, i, err)
			}
		}
	}
}
