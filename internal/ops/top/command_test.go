package top

import (
	"strings"
	"testing"
)

func TestAWrappedCommandCouldNotBePasted(t *testing.T) {
	var got []string
	for _, l := range wrapCommand("ringcache protect --addr 10.0.0.1:7001 --tls-ca 'my own ca.pem'", 32) {
		got = append(got, l.text)
	}
	if want := `   ringcache protect --addr \|   10.0.0.1:7001 --tls-ca \|   'my own ca.pem'`; strings.Join(got, "|") != want {
		t.Errorf("%q", got)
	}
}
