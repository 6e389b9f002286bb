package ringcache

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

// selfSigned writes a certificate that is its own authority, and its key.
func selfSigned(t *testing.T, changes ...func(*x509.Certificate)) (cert, key string) {
	t.Helper()
	k, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	c := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "node"}, NotBefore: time.Now().Add(-time.Hour),
		NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}
	for _, change := range changes {
		change(c)
	}
	raw, err := x509.CreateCertificate(rand.Reader, c, c, &k.PublicKey, k)
	if err != nil {
		t.Fatal(err)
	}
	secret, err := x509.MarshalECPrivateKey(k)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	write := func(name, kind string, b []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: b}), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	return write("node.pem", "CERTIFICATE", raw), write("node-key.pem", "EC PRIVATE KEY", secret)
}

// Nodes find, join and forward to each other over TLS.
func TestClusterOverTLS(t *testing.T) {
	cert, key := selfSigned(t)
	o := Options{Addr: "127.0.0.1:0", MaxMemory: 16 << 20, TLSCert: cert, TLSKey: key, TLSCA: cert}
	a := open(t, o)
	if plain := open(t, Options{Addr: "127.0.0.1:0", MaxMemory: 16 << 20}); a.IO() != plain.IO() {
		t.Errorf("%s with TLS, %s without", a.IO(), plain.IO())
	}
	o.Seeds = []string{a.Addr()}
	b := open(t, o)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, k := range []string{"a", "b", "c", "d", "e", "f", "g", "h"} { // of both owners
		if err := a.Set(ctx, k, []byte("value of "+k), 0); err != nil {
			t.Fatal(err)
		}
		if v, err := b.Get(ctx, k); err != nil || string(v) != "value of "+k {
			t.Errorf("%s: %q, %v", k, v, err)
		}
	}
	if err := a.ReloadTLS(); err != nil {
		t.Error(err)
	}
}

// A node that is among its own seeds does not start alone beside one that it cannot
// talk to.
func TestTLSErrorOfASeedIsNotSilence(t *testing.T) {
	with := func(changes ...func(*x509.Certificate)) Options {
		cert, key := selfSigned(t, changes...)
		return Options{TLSCert: cert, TLSKey: key, TLSCA: cert}
	}
	good, stranger := with(), with()
	stranger.TLSCA = good.TLSCA
	expired := with(func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) })
	var wg sync.WaitGroup
	defer wg.Wait()
	for want, pair := range map[string][2]Options{
		"certificate has expired":         {expired, expired},
		"requires TLS":                    {good, {}},
		"answers without TLS":             {{}, good},
		"rejects this node's certificate": {good, stranger},
	} {
		seed, o := pair[0], pair[1]
		seed.Addr, o.Addr, o.Advertise, o.JoinTimeout = "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:1", 1500*time.Millisecond
		o.Seeds = []string{o.Advertise, open(t, seed).Addr()}
		wg.Go(func() {
			n, err := Open(o)
			if err == nil {
				n.Close()
			}
			if !errors.Is(err, ErrNoSeed) || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %q", err, want)
			}
		})
	}
}

func TestCertificateForServersOnly(t *testing.T) {
	end := time.Now().Add(30 * time.Minute)
	o := Options{Addr: "127.0.0.1:0", TLSCA: filepath.Join(t.TempDir(), "ca.pem")}
	o.TLSCert, o.TLSKey = selfSigned(t, func(c *x509.Certificate) { c.ExtKeyUsage = c.ExtKeyUsage[:1] })
	o.TLSClientCert, o.TLSClientKey = selfSigned(t, func(c *x509.Certificate) { c.ExtKeyUsage, c.NotAfter = c.ExtKeyUsage[1:], end })
	first, err1 := os.ReadFile(o.TLSCert)
	second, err2 := os.ReadFile(o.TLSClientCert)
	if err := errors.Join(err1, err2, os.WriteFile(o.TLSCA, fmt.Appendf(nil, "\ufeff%s%s", first, second), 0o600)); err != nil {
		t.Fatal(err)
	}
	o.Seeds = []string{open(t, o).Addr()}
	if want := fmt.Sprint("ringcache_tls_expiry_time:", end.Unix()); !strings.Contains(open(t, o).Info(), want) {
		t.Errorf("INFO lacks %s", want)
	}
}

func TestCertificatesAndKeysMayHaveAByteOrderMark(t *testing.T) {
	o := Options{Addr: "127.0.0.1:0"}
	o.TLSCert, o.TLSKey = selfSigned(t, func(*x509.Certificate) {})
	o.TLSCA = o.TLSCert

	for _, file := range []string{o.TLSCert, o.TLSKey} {
		text, err := os.ReadFile(file)
		if err = errors.Join(err, os.WriteFile(file, fmt.Appendf(nil, "\ufeff%s", text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}

	n, err := Open(o)
	if err != nil {
		t.Fatalf("%v, want a node that starts", err)
	}
	n.Close()
}

func TestTLSOptions(t *testing.T) {
	for name, o := range map[string]Options{
		"no key":       {Addr: "127.0.0.1:0", TLSCert: "x"},
		"no cert":      {Addr: "127.0.0.1:0", TLSCA: "x"},
		"absent files": {Addr: "127.0.0.1:0", TLSCert: "absent.pem", TLSKey: "absent.pem"},
		"io":           {Addr: "127.0.0.1:0", IO: "fast"},
	} {
		if n, err := Open(o); err == nil {
			n.Close()
			t.Errorf("%s: opened", name)
		}
	}
}
