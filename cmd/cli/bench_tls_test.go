package cli

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// authority signs certificates for nodes on this machine and their clients.
type authority struct {
	t      *testing.T
	dir    string
	ca     string // its file
	cert   *x509.Certificate
	key    *ecdsa.PrivateKey
	serial int64
}

func newAuthority(t *testing.T) *authority {
	a := &authority{t: t, dir: t.TempDir()}
	a.ca, _ = a.issue("authority", true)
	return a
}

// issue writes a certificate and its key.
func (a *authority) issue(name string, isCA bool) (cert, key string) {
	a.t.Helper()
	secret, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		a.t.Fatal(err)
	}
	a.serial++
	c := &x509.Certificate{SerialNumber: big.NewInt(a.serial), Subject: pkix.Name{CommonName: name}, DNSNames: []string{name},
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IsCA: isCA, BasicConstraintsValid: true, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}
	parent, signer := a.cert, a.key
	if isCA {
		parent, signer = c, secret
	}
	raw, err := x509.CreateCertificate(rand.Reader, c, parent, &secret.PublicKey, signer)
	if err != nil {
		a.t.Fatal(err)
	}
	if c, err = x509.ParseCertificate(raw); err != nil {
		a.t.Fatal(err)
	}
	if isCA {
		a.cert, a.key = c, secret
	}
	der, err := x509.MarshalECPrivateKey(secret)
	if err != nil {
		a.t.Fatal(err)
	}
	write := func(name, kind string, raw []byte) string {
		path := filepath.Join(a.dir, name)
		if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: raw}), 0o600); err != nil {
			a.t.Fatal(err)
		}
		return path
	}
	return write(name+".pem", "CERTIFICATE", raw), write(name+"-key.pem", "EC PRIVATE KEY", der)
}

// tlsNodes starts a cluster whose clients and nodes show certificates of a, on ports
// from base on; stop ends it.
func tlsNodes(t *testing.T, a *authority, n int) (base int, stop func()) {
	t.Helper()
	base = freePorts(t, n)
	var nodes []*process
	for i := range n {
		cert, key := a.issue("node"+strconv.Itoa(i), false)
		args := []string{"serve", "--addr", devAddr(base + i), "--max-memory", "64mb", "--tls-cert", cert, "--tls-key", key, "--tls-ca", a.ca}
		if i > 0 {
			args = append(args, "--seeds", devAddr(base))
		}
		nodes = append(nodes, start(t, command(t, nil, args...)))
	}
	// A load that begins while slots change hands is sent elsewhere now and then.
	cert, key := a.issue("operator", false)
	runTo(t, exitOK, command(t, nil, "cluster", "wait", "--healthy", "--nodes", strconv.Itoa(n), "--addr", devAddr(base),
		"--tls", "--tls-ca", a.ca, "--tls-cert", cert, "--tls-key", key))
	return base, func() {
		for _, node := range nodes {
			node.stop(t, syscall.SIGTERM)
		}
	}
}

// A load over TLS finds the nodes of a cluster, and speaks to each of them with the
// certificates that it was given; it fails where one of the sides is not who it should
// be.
func TestBenchOverTLS(t *testing.T) {
	a := newAuthority(t)
	base, stop := tlsNodes(t, a, 3)
	cert, key := a.issue("client", false)
	stranger, strangerKey := newAuthority(t).issue("stranger", false)
	bench := func(more ...string) []string {
		return append([]string{"bench", "--conns", "6", "--keys", "300", "--warmup", "0s", "--duration", "1s", "-o", "json", devAddr(base), "--tls"}, more...)
	}
	trusted := []string{"--tls-ca", a.ca, "--tls-cert", cert, "--tls-key", key}
	for name, more := range map[string][]string{
		"at saturation":  append([]string{"--rate", "0", "--pipeline", "8", "--size", "64-4kb"}, trusted...),
		"open":           append([]string{"--rate", "500"}, trusted...),
		"without checks": {"--rate", "0", "--insecure", "--tls-cert", cert, "--tls-key", key},
	} {
		out, _ := runTo(t, exitOK, command(t, nil, bench(more...)...))
		r := benchReport(t, out)
		if !r.Cluster || len(r.Nodes) != 3 || r.All.Requests < 50 || r.Misses+r.Errors+r.Unanswered+r.Moved > 0 || r.Hits == 0 {
			t.Errorf("%s: %+v", name, r)
		}
		for _, n := range r.Nodes {
			if n.Requests == 0 {
				t.Errorf("%s: %s got no request", name, n.Addr)
			}
		}
	}
	for name, tt := range map[string]struct {
		args []string
		say  string
	}{
		"no TLS":              {[]string{"bench", "--duration", "300ms", devAddr(base)}, "requires TLS"},
		"no authority":        {bench("--tls-cert", cert, "--tls-key", key), "certificate signed by unknown authority"},
		"no certificate":      {bench("--tls-ca", a.ca), "certificate required"},
		"another's":           {bench("--tls-ca", a.ca, "--tls-cert", stranger, "--tls-key", strangerKey), "remote error: tls"},
		"another name":        {bench(append([]string{"--tls-name", "node9"}, trusted...)...), "not node9"},
		"a name of one node":  {bench(append([]string{"--tls-name", "node0"}, trusted...)...), "not node0"},
		"certificate, no key": {bench("--tls-ca", a.ca, "--tls-cert", cert), "--tls-cert, --tls-key"},
	} {
		code := exitFailed
		if name == "certificate, no key" {
			code = exitUsage
		}
		if _, stderr := runTo(t, code, command(t, nil, tt.args...)); !strings.Contains(stderr, tt.say) {
			t.Errorf("%s: %q is not in: %s", name, tt.say, stderr)
		}
	}
	stop()
}
