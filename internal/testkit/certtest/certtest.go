// Package certtest owns a certificate authority for the length of a test. The product never imports
// it. An Authority belongs to its test's goroutine.
package certtest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/transport/certs"
)

// Authority signs the certificates of a test. They are valid for an hour before and after now.
type Authority struct {
	t    *testing.T
	dir  string
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	last int64
}

// NewAuthority makes one, with its files in a temporary directory.
func NewAuthority(t *testing.T) *Authority {
	a := &Authority{t: t, dir: t.TempDir()}
	a.cert, a.key = a.sign("authority", true)
	a.write("ca.pem", "CERTIFICATE", a.cert.Raw)
	return a
}

func (a *Authority) write(name, kind string, raw []byte) string {
	path := filepath.Join(a.dir, name)
	if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: raw}), 0o600); err != nil {
		a.t.Fatal(err)
	}
	return path
}

func (a *Authority) sign(name string, ca bool, hosts ...string) (*x509.Certificate, *ecdsa.PrivateKey) {
	a.last++
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		a.t.Fatal(err)
	}
	c := &x509.Certificate{SerialNumber: big.NewInt(a.last), Subject: pkix.Name{CommonName: name},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), IsCA: ca, BasicConstraintsValid: true,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			c.IPAddresses = append(c.IPAddresses, ip)
		} else {
			c.DNSNames = append(c.DNSNames, host)
		}
	}
	parent, signer := a.cert, a.key
	if ca {
		parent, signer, c.ExtKeyUsage = c, key, nil
	}
	raw, err := x509.CreateCertificate(rand.Reader, c, parent, &key.PublicKey, signer)
	if err != nil {
		a.t.Fatal(err)
	}
	if c, err = x509.ParseCertificate(raw); err != nil {
		a.t.Fatal(err)
	}
	return c, key
}

// Files writes a new certificate under fixed names. It is valid for the hosts.
func (a *Authority) Files(name string, hosts ...string) certs.Files {
	c, key := a.sign(name, false, hosts...)
	raw, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		a.t.Fatal(err)
	}
	return certs.Files{Cert: a.write("node.pem", "CERTIFICATE", c.Raw), Key: a.write("node-key.pem", "EC PRIVATE KEY", raw),
		CA: filepath.Join(a.dir, "ca.pem")}
}

// Dial connects with a certificate of the authority, or without any.
func (a *Authority) Dial(addr net.Addr, shown bool) (*tls.Conn, error) {
	roots := x509.NewCertPool()
	roots.AddCert(a.cert)
	conf := &tls.Config{RootCAs: roots, InsecureSkipVerify: true}
	if shown {
		c, key := a.sign("client", false)
		conf.Certificates = []tls.Certificate{{Certificate: [][]byte{c.Raw}, PrivateKey: key}}
	}
	return tls.Dial("tcp", addr.String(), conf)
}

// Subject is the name in the certificate that the server has shown.
func Subject(c *tls.Conn) string { return c.ConnectionState().PeerCertificates[0].Subject.CommonName }
