package discovery

import (
	"crypto/tls"
	"encoding/pem"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"sync/atomic"
	"testing"

	"github.com/ringcache/ringcache/internal/testkit/certtest"
)

func TestRenewedCertificatesWereNeverRead(t *testing.T) {
	consul := &fakeConsul{t: t, instances: map[string]*fakeInstance{}}
	var shown atomic.Value
	srv := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		shown.Store(r.TLS.PeerCertificates[0].Subject.CommonName)
		consul.ServeHTTP(w, r)
	}))
	srv.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	srv.Config.ErrorLog = log.New(io.Discard, "", 0)
	srv.StartTLS()
	defer srv.Close()

	files := certtest.NewAuthority(t).Files("first")
	d := mustParse(t, "consul:"+srv.URL+"/ringcache", Options{CA: files.CA, Cert: files.Cert, Key: files.Key})
	if _, err := d.Seeds(t.Context()); err == nil {
		t.Fatal("a registry of another authority is trusted")
	}

	shows := func(want string, change error) {
		t.Helper()
		_, err := d.Seeds(t.Context())
		if err = errors.Join(change, err); err != nil || shown.Load() != want {
			t.Fatalf("the registry saw %v, want %s: %v", shown.Load(), want, err)
		}
	}
	shows("first", os.WriteFile(files.CA, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: srv.Certificate().Raw}), 0o600))

	next := certtest.NewAuthority(t).Files("second")
	shows("first", os.Rename(next.Cert, files.Cert)) // its key is still to come
	shows("second", os.Rename(next.Key, files.Key))
}
