package config

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

func TestLoadAccess(t *testing.T) {
	const private = "tls-cert: n.pem\ntls-key: n.key\ntls-ca: ca.pem\n"
	for name, tt := range map[string]struct {
		file, environ string
		want          Access
	}{
		"nothing":         {},
		"all interfaces":  {file: "addr: 0.0.0.0:7005\nadvertise: cache-1", want: Access{Addrs: []string{"127.0.0.1:7005"}}},
		"several members": {file: "addr: a:1", environ: "RINGCACHE_ADDR=b:2,[::1]:3", want: Access{Addrs: []string{"b:2", "[::1]:3"}}},
		"a user":          {file: "password: node", environ: "RINGCACHE_USER=li RINGCACHE_PASSWORD=own", want: Access{User: "li", Password: "own"}},
		"mutual TLS": {file: private + "addr: :7005\nadvertise: cache-1",
			want: Access{Addrs: []string{"cache-1:7005"}, TLS: true, TLSCA: "ca.pem", TLSCert: "n.pem", TLSKey: "n.key"}},
		"a certificate for servers only": {file: private + "tls-client-cert: c.pem\ntls-client-key: c.key",
			want: Access{TLS: true, TLSCA: "ca.pem", TLSCert: "c.pem", TLSKey: "c.key"}},
		"no key is needed":   {file: private + "tls-auth-clients: no", want: Access{TLS: true, TLSCA: "ca.pem"}},
		"a public authority": {file: "tls-cert: n.pem\ntls-key: n.key", want: Access{TLS: true}},
		"TLS alone":          {environ: "RINGCACHE_TLS=1", want: Access{TLS: true}},
		"TLS turned off":     {environ: "RINGCACHE_TLS=off RINGCACHE_TLS_CA=ca.pem", want: Access{TLSCA: "ca.pem"}},
	} {
		file := filepath.Join(t.TempDir(), "ring.yaml")
		if err := os.WriteFile(file, []byte(tt.file), 0o600); err != nil {
			t.Fatal(err)
		}
		tt.want.NodePassword = tt.want.Password == ""
		got, err := LoadAccess(file, strings.Fields(tt.environ))
		if err != nil || !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%s: %+v, %v; want %+v", name, got, err, tt.want)
		}
	}
}

func TestNodeBesideTheVariablesOfCommands(t *testing.T) {
	for pair, want := range map[string]string{
		"RINGCACHE_USER=li":          "",
		"RINGCACHE_TLS_NAME=cache-1": "",
		"RINGCACHE_TLS=off":          "",
		"RINGCACHE_TLS=on":           "does not make a server speak TLS",
		"RINGCACHE_USER=li on +get":  "did you mean RINGCACHE_USERS?",
	} {
		_, err := Load(Input{Environ: []string{pair}, Memory: machine})
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", pair, err, want)
		}
	}
}
