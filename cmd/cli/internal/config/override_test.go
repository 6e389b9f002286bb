package config

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

func nodeFile(t *testing.T, text string) string {
	file := filepath.Join(t.TempDir(), "n1.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestVariablesForCommandsChangedAServer(t *testing.T) {
	var environ []string
	for _, name := range clientNames {
		environ = append(environ, ClientPrefix+name+"=a:1,b:2")
	}
	for _, text := range []string{"addr: 127.0.0.1:7412", "upstream: 127.0.0.1:7412"} {
		in := Input{File: nodeFile(t, text), Memory: machine}
		want, err := Load(in)
		if err != nil {
			t.Fatal(err)
		}
		in.Environ = environ
		got, err := Load(in)
		if err != nil || !reflect.DeepEqual(got.Entries, want.Entries) || !reflect.DeepEqual(got.Warnings(), want.Warnings()) || got.Overrides != nil {
			t.Errorf("%s: %+v, %v", text, got, err)
		}
	}
}

func TestCommandsPreferTheirOwnVariables(t *testing.T) {
	file := nodeFile(t, "addr: a:1\ntls-auth-clients: no\ntls-client-cert: n.pem")
	got, err := LoadAccess(file, strings.Fields(`RINGCLI_ADDR=c:3,d:4 RINGCACHE_ADDR=b:2 RINGCLI_PASSWORD=own RINGCACHE_PASSWORD=node
		RINGCLI_USER= RINGCACHE_USER=li RINGCACHE_TLS=off RINGCLI_TLS_CA=ca.pem RINGCLI_TLS_CERT=c.pem RINGCLI_TLS_KEY=c.key RINGCLI_TLS_NAME=n`))
	want := Access{Addrs: []string{"c:3", "d:4"}, User: "li", Password: "own", TLS: true, TLSCA: "ca.pem", TLSCert: "c.pem", TLSKey: "c.key", TLSName: "n"}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestVariableOverrodeTheFileSilently(t *testing.T) {
	file := nodeFile(t, "addr: 127.0.0.1:7412\npassword: hidden-1")
	for pair, want := range map[string]string{
		"RINGCACHE_ADDR=127.0.0.1:7411": "RINGCACHE_ADDR overrides addr of " + file + ":1 with 127.0.0.1:7411",
		"RINGCACHE_ADDR=a:1,b:2":        "RINGCACHE_ADDR overrides addr of " + file + ":1: unset it",
		"RINGCACHE_PASSWORD=hidden-2":   "RINGCACHE_PASSWORD overrides password of " + file + ":2: unset it",
		"RINGCACHE_TLS_CA=ca.pem":       "export RINGCLI_TLS_CA instead",
		"RINGCACHE_ADDR=127.0.0.1:7412": "",
		"RINGCACHE_ZONE=a":              "",
	} {
		var said string
		if c, err := Load(Input{File: file, Environ: []string{pair}, Memory: machine}); err != nil {
			said = err.Error()
		} else {
			said = strings.Join(c.Overrides, "\n")
		}
		if (said == "") != (want == "") || !strings.Contains(said, want) || strings.Contains(said, "hidden") {
			t.Errorf("%s: %q, want %q", pair, said, want)
		}
	}
}
