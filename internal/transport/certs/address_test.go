package certs_test

import (
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/testkit/certtest"
	"github.com/ringcache/ringcache/internal/transport/certs"
)

func TestRenewalThatDropsTheAddressIsNamed(t *testing.T) {
	authority := certtest.NewAuthority(t)
	var log strings.Builder
	store, err := certs.Load(authority.Files("first", "10.0.0.4"), nil, slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}

	store.Advertise("10.0.0.4")
	if log.Len() > 0 {
		t.Errorf("with the address: %s", &log)
	}

	authority.Files("second", "10.0.0.1")
	if err := store.Reload(); err != nil || !strings.Contains(log.String(), "add IP:10.0.0.4") {
		t.Errorf("without it: %v, %s", err, &log)
	}
}

func TestCheckAddress(t *testing.T) {
	files := certtest.NewAuthority(t).Files("cache", strings.Fields("a b c d e f g h 2001:db8::1")...)

	for _, tc := range []struct{ file, hosts, want string }{
		{files.Cert, "10.0.0.1 2001:db8::1", ""},
		{files.Cert, "10.0.0.1 10.0.0.2", "10.0.0.1 or 10.0.0.2 (it has a, b, c, d, e, f, g, h and 1 more)"},
		{files.Cert, "", ""},
		{files.CA, "a", "it has no names"},
		{files.Key, "a", ""},
		{filepath.Dir(files.Cert), "a", ""},
	} {
		got := certs.CheckAddress(tc.file, strings.Fields(tc.hosts))
		if !strings.Contains(got, tc.want) || (tc.want == "" && got != "") {
			t.Errorf("%+v: %q", tc, got)
		}
	}
}
