// Package certs owns a process's TLS certificates: it reads their files and follows changes, warns
// before one expires, and makes the listeners and dialers that use them.
//
// It never knows of sessions or commands, and starts no goroutine.
package certs

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/lib/textfile"
)

// CheckEvery is how often a handshake may look whether the files changed.
const CheckEvery = 10 * time.Second

// Files names PEM files.
type Files struct {
	Cert string // the node's certificate, intermediate ones behind it
	Key  string // its private key
	// CA are the authorities that the other side's certificate must come from.
	// With it clients and peers have to show one; without it clients need none,
	// and peers are held against the system's authorities.
	CA string
	// ClientCert and ClientKey are shown to the peers that this node dials; default
	// Cert and Key.
	ClientCert, ClientKey string
	// AuthClients relaxes what CA asks of clients: "no" asks for no certificate, and
	// "optional" verifies one if it is shown. Anything else requires one.
	AuthClients string
}

// Store holds what a node needs to speak TLS, as a server and to its peers. The files
// are read again when they change, looked at by handshakes at most every 10 s, and
// by Reload; connections that exist keep what they began with. What cannot be
// read leaves the former state in force. Its methods may be called from any
// goroutine.
type Store struct {
	files Files
	now   func() time.Time
	log   *slog.Logger
	front *tls.Config // of all accepted connections; it has the keys of session tickets

	state atomic.Pointer[loaded]
	next  atomic.Int64 // unix ns of the next look at the files

	mu   sync.Mutex // one loads at a time
	host string     // see Advertise
}

// loaded is what the files said. It is replaced, never changed.
type loaded struct {
	server, client *tls.Config
	seen           [5]fileMark
	ends           expiry
}

// fileMark tells a file from its successor.
type fileMark struct {
	size int64
	time time.Time
}

// Load reads the files. Its error wraps errs.ErrConfig and names the file. Zero
// now and log are time.Now and slog.Default().
func Load(files Files, now func() time.Time, log *slog.Logger) (*Store, error) {
	t := &Store{files: files, now: now, log: cmp.Or(log, slog.Default())}
	if t.now == nil {
		t.now = time.Now
	}
	t.front = &tls.Config{MinVersion: tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return t.current().server, nil }}
	return t, t.Reload()
}

// Reload reads the files again. On an error what was read before stays in force.
func (t *Store) Reload() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	s, err := t.load()
	if err != nil {
		return err
	}
	t.state.Store(s)
	t.warnOfAddress(s)
	t.next.Store(t.now().Add(CheckEvery).UnixNano())
	return nil
}

// load reads the files into a new state.
func (t *Store) load() (*loaded, error) {
	s := &loaded{seen: t.marks()}
	cert, err := s.loadPair(t.files.Cert, t.files.Key)
	client := cert
	if err == nil && t.files.ClientCert != "" {
		client, err = s.loadPair(t.files.ClientCert, t.files.ClientKey)
	}
	if err != nil {
		return nil, err
	}
	// Small first records help a browser, but a reply is of no use before it is complete.
	s.server = &tls.Config{Certificates: []tls.Certificate{cert}, MinVersion: tls.VersionTLS12, DynamicRecordSizingDisabled: true}
	s.client = &tls.Config{Certificates: []tls.Certificate{client}, MinVersion: tls.VersionTLS12}
	if t.files.CA == "" {
		return s, nil
	}
	text, err := textfile.Read(t.files.CA)
	if err != nil {
		return nil, fmt.Errorf("tls authorities: %w: %w", err, errs.ErrConfig)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("tls authorities: no certificate in %q: %w", t.files.CA, errs.ErrConfig)
	}
	s.server.ClientCAs, s.server.ClientAuth = pool, t.files.clientAuth()
	s.client.RootCAs = pool
	s.ends.note(t.files.CA, lastToEnd(text))
	if s.server.ClientAuth == tls.NoClientCert {
		return s, nil
	}
	if use := client.Leaf.ExtKeyUsage; len(use) > 0 && !slices.Contains(use, x509.ExtKeyUsageClientAuth) && !slices.Contains(use, x509.ExtKeyUsageAny) {
		t.log.Warn("the TLS certificate is not valid for clients, so other nodes will reject this one: set tls-client-cert to a client certificate",
			"file", cmp.Or(t.files.ClientCert, t.files.Cert))
	}
	return s, nil
}

// loadPair reads a chain of certificates with its key, and notes when it ends.
func (s *loaded) loadPair(certFile, keyFile string) (tls.Certificate, error) {
	chain, chainErr := textfile.Read(certFile)
	key, keyErr := textfile.Read(keyFile)
	pair, err := tls.X509KeyPair(chain, key)
	if err = cmp.Or(chainErr, keyErr, err); err != nil {
		return pair, fmt.Errorf("tls certificate %q with key %q: %w: %w", certFile, keyFile, err, errs.ErrConfig)
	}
	for _, raw := range slices.Backward(pair.Certificate) { // the leaf, which X509KeyPair has checked, comes last
		pair.Leaf, _ = x509.ParseCertificate(raw)
		s.ends.note(certFile, pair.Leaf)
	}
	return pair, nil
}

// marks notes the files as they are. One that is not there has none.
func (t *Store) marks() (m [5]fileMark) {
	for i, name := range []string{t.files.Cert, t.files.Key, t.files.CA, t.files.ClientCert, t.files.ClientKey} {
		if info, err := os.Stat(name); err == nil {
			m[i] = fileMark{info.Size(), info.ModTime()}
		}
	}
	return m
}

// current returns the state for a new connection.
func (t *Store) current() *loaded {
	s := t.state.Load()
	now, due := t.now(), t.next.Load()
	if now.UnixNano() < due || !t.next.CompareAndSwap(due, now.Add(CheckEvery).UnixNano()) || t.marks() == s.seen {
		return s
	}
	if err := t.Reload(); err != nil {
		t.log.Error("cannot load the changed TLS files; keeping the old ones", "err", err)
		return s
	}
	t.log.Info("TLS files changed and were read again")
	return t.state.Load()
}

// Certificate returns the one that a client would be shown now.
func (t *Store) Certificate() *tls.Certificate { return &t.current().server.Certificates[0] }

// AsksClients reports whether a client has to show a certificate.
func (t *Store) AsksClients() bool { return t.files.clientAuth() == tls.RequireAndVerifyClientCert }

// clientAuth is what a handshake asks of clients.
func (f Files) clientAuth() tls.ClientAuthType {
	switch {
	case f.CA == "" || f.AuthClients == "no":
		return tls.NoClientCert
	case f.AuthClients == "optional":
		return tls.VerifyClientCertIfGiven
	}
	return tls.RequireAndVerifyClientCert
}
