package cli

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/internal/lib/textfile"
)

// cliTLS makes the settings for --tls. Redis's client compares no names, and checks rely on that when they
// call 127.0.0.1. So with a CA of the user's own and without --sni, any certificate of that CA will do.
func cliTLS(a config.Access, insecure bool) (*tls.Config, error) {
	conf := &tls.Config{ServerName: a.TLSName, MinVersion: tls.VersionTLS12, InsecureSkipVerify: insecure}

	if (a.TLSCert != "") || (a.TLSKey != "") {
		cert, certErr := textfile.Read(a.TLSCert)
		key, keyErr := textfile.Read(a.TLSKey)
		own, pairErr := tls.X509KeyPair(cert, key)
		if err := cmp.Or(certErr, keyErr, pairErr); err != nil {
			return nil, fmt.Errorf("--cert, --key: %w; give both, as PEM files", err)
		}
		conf.Certificates = []tls.Certificate{own}
	}

	if insecure || (a.TLSCA == "") {
		return conf, nil
	}

	pem, err := textfile.Read(a.TLSCA)
	if err != nil {
		return nil, fmt.Errorf("--cacert: %w", err)
	}
	conf.RootCAs = x509.NewCertPool()
	if !conf.RootCAs.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("--cacert %s: holds no certificate; name the CA's PEM file", a.TLSCA)
	}

	if a.TLSName == "" {
		conf.InsecureSkipVerify = true // it leaves the check to the next line
		conf.VerifyConnection = func(state tls.ConnectionState) error { return verifyChain(state.PeerCertificates, conf.RootCAs) }
	}
	return conf, nil
}

// verifyChain checks all but the name. A handshake always yields a certificate.
func verifyChain(chain []*x509.Certificate, roots *x509.CertPool) error {
	between := x509.NewCertPool()
	for _, cert := range chain[1:] {
		between.AddCert(cert)
	}

	_, err := chain[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: between})
	return err
}
