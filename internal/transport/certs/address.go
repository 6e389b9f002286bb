package certs

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/lib/textfile"
)

// Nodes do not compare the names in each other's certificates, but proxies and cluster clients do. So a node
// whose certificate lacks its address joins well, and then the requests for its slots fail.

// shownNames is how many of a certificate's names a warning lists.
const shownNames = 8

// Advertise names the host to which clients are sent. The log says when the certificate is not valid for
// it, now and whenever the files are read again.
func (t *Store) Advertise(host string) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.host = host
	t.warnOfAddress(t.state.Load())
}

// warnOfAddress needs t.mu.
func (t *Store) warnOfAddress(s *loaded) {
	if t.host == "" {
		return
	}

	if text := lacking(s.server.Certificates[0].Leaf, t.files.Cert, []string{t.host}); text != "" {
		t.log.Warn(text)
	}
}

// CheckAddress returns a warning if the certificate in a file is valid for none of the hosts that a node may
// advertise. It returns "" for a file that it cannot read, which is for the start to report.
func CheckAddress(file string, hosts []string) string {
	// A pipe can be read only once, and the node must get it.
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() || len(hosts) == 0 {
		return ""
	}

	text, _ := textfile.Read(file)
	block, rest := pem.Decode(text)
	for block != nil && block.Type != "CERTIFICATE" { // the key may come first
		block, rest = pem.Decode(rest)
	}
	if block == nil {
		return ""
	}

	leaf, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return ""
	}

	return lacking(leaf, file, hosts)
}

// lacking is CheckAddress for a certificate that was read.
func lacking(leaf *x509.Certificate, file string, hosts []string) string {
	if slices.ContainsFunc(hosts, func(host string) bool { return leaf.VerifyHostname(host) == nil }) {
		return ""
	}

	entry := "DNS:" + hosts[0]
	if _, err := netip.ParseAddr(hosts[0]); err == nil {
		entry = "IP:" + hosts[0]
	}

	return fmt.Sprintf("the TLS certificate %s lacks this node's address %s (it has %s), so proxies and cluster clients fail on this node: "+
		"add %s to its subjectAltName, unless they all expect one of its names, as with upstream-tls-name",
		file, someOf(hosts, " or "), namesOf(leaf), entry)
}

// namesOf lists what a certificate is valid for.
func namesOf(leaf *x509.Certificate) string {
	names := slices.Clone(leaf.DNSNames)
	for _, ip := range leaf.IPAddresses {
		names = append(names, ip.String())
	}

	if len(names) == 0 {
		return "no names"
	}

	return someOf(names, ", ")
}

func someOf(names []string, separator string) string {
	if len(names) > shownNames {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:shownNames], separator), len(names)-shownNames)
	}

	return strings.Join(names, separator)
}
