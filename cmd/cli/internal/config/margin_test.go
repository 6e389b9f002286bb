package config

import (
	"strings"
	"testing"
)

func TestTightContainerGotNoWarning(t *testing.T) {
	for _, tc := range []struct {
		limit           int64
		maxMemory, want string
	}{
		{64, "60%", "lower it to 16mb, or give the process 87mb"},
		{256, "230mb", "too close to the 256mb that this process may use (cgroup v2): it needs up to 48mb more"},
		{256, "256mb", "lower it to 208mb, or give the process 304mb"},
		{256, "1gb", "memory runs out before anything is evicted; lower it to 208mb"},
		{50, "60%", "killed; give the process 78mb"},
		{256, "208mb", ""},
		{128, "60%", ""},
	} {
		c, err := Load(Input{Flags: []Flag{{Name: "max-memory", Value: tc.maxMemory}}, Memory: &Memory{Bytes: tc.limit << 20, Of: "cgroup v2"}})
		if err != nil {
			t.Fatal(err)
		}

		got := strings.Join(c.Warnings(), "\n")
		if !strings.Contains(got, tc.want) || (tc.want == "" && got != "") {
			t.Errorf("%s in %d MiB: %q, want %q", tc.maxMemory, tc.limit, got, tc.want)
		}
	}
}
