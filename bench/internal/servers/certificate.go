package servers

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"time"
)

// WriteCertificate puts a self-signed certificate and its key into dir, as cert.pem and key.pem.
func WriteCertificate(dir string) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	form := &x509.Certificate{DNSNames: []string{"localhost"}, NotBefore: time.Now(), NotAfter: time.Now().AddDate(1, 0, 0)}
	form.Subject.CommonName = "localhost" // OpenSSL finds an authority by its name
	cert, certErr := x509.CreateCertificate(rand.Reader, form, form, &key.PublicKey, key)
	secret, keyErr := x509.MarshalECPrivateKey(key)
	write := func(name, kind string, der []byte) error {
		return os.WriteFile(filepath.Join(dir, name), pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600)
	}
	return errors.Join(certErr, keyErr, write("cert.pem", "CERTIFICATE", cert), write("key.pem", "EC PRIVATE KEY", secret))
}
