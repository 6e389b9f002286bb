package controlapi

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// nodesWith are sound members a, b, c and so on. Their addresses are their IDs too.
func nodesWith(figures ...Figures) (nodes []Node) {
	for i, f := range figures {
		name := string(rune('a' + i))
		nodes = append(nodes, Node{ID: name, Addr: name, State: "active", Health: "alive", Answers: true, Figures: f})
	}

	return nodes
}

func TestOnlyTheValuesThatMembersTellAreCompared(t *testing.T) {
	shared := []SharedSetting{{Name: "max-value"}, {Name: "replicas"}, {Name: SettingClasses}}
	tells := func(maxValue, classes string) []SettingValue {
		return []SettingValue{{"max-value", maxValue}, {"replicas", "1"}, {SettingClasses, classes}}
	}

	for name, c := range map[string]struct {
		second []SettingValue
		want   []string
	}{
		"all the same":                   {tells("4mb", "longer"), nil},
		"one differs":                    {tells("256kb", "longer"), []string{"max-value"}},
		"one has copied the first class": {tells("4mb", "first"), []string{SettingClasses}},
		"one has not told":               {nil, nil},
	} {
		told := map[string][]SettingValue{"a": tells("4mb", "longer"), "b": c.second}

		var got []string
		for _, d := range Differences(shared, nodesWith(Figures{}, Figures{}, Figures{}), told) {
			got = append(got, d.Setting)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %q differ, want %q", name, got, c.want)
		}
	}
}

func TestNoteShowsNoDigestOfASecretAndFewValues(t *testing.T) {
	nodes := nodesWith(make([]Figures, 20)...)
	told := map[string][]SettingValue{"a": {{"password", "f00d"}}, "b": {{"password", ""}}, "c": {{"password", "beef"}}, "d": {{"password", "f00d"}}}
	for i, n := range nodes {
		told[n.ID] = append(told[n.ID], SettingValue{"databases", fmt.Sprint(i)})
	}

	got := Differences([]SharedSetting{{Name: "password", UnlessSame: "why", Secret: true}, {Name: "databases"}}, nodes, told)
	if want := "members differ in password (one on a and 1 more; none on b; another on c): why"; got[0].Note != want {
		t.Errorf("%q, want %q", got[0].Note, want)
	}
	if !strings.Contains(got[1].Note, "; 12 more values)") {
		t.Error(got[1].Note)
	}
}
