package cli

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/ringcache/ringcache/internal/testkit/certtest"
)

const lacksAddress = "lacks this node's address"

func TestConfigCheckPassedACertificateWithoutTheNodesAddress(t *testing.T) {
	files := certtest.NewAuthority(t).Files("cache", "10.0.0.1", "*.cache.internal")
	file := filepath.Join(t.TempDir(), "ring.yaml")

	for text, want := range map[string]string{
		"addr: 10.0.0.4:7001":                              "address 10.0.0.4 (it has *.cache.internal, 10.0.0.1)",
		"addr: 10.0.0.1:7001\nadvertise: 192.0.2.1":        "add IP:192.0.2.1 to its subjectAltName",
		"addr: 10.0.0.1:7001\nadvertise: a.example:7002":   "add DNS:a.example to",
		"addr: 10.0.0.1:7001":                              "",
		"addr: 10.0.0.4:7001\nadvertise: d.cache.internal": "",
		"addr: 10.0.0.4:7001\nsingle: true":                "",
	} {
		writeFile(t, file, fmt.Sprintf("%s\ntls-cert: %s\ntls-key: %s\ncluster-secret: sixteen bytes or more\n", text, files.Cert, files.Key))

		out, warnings := runTo(t, exitOK, command(t, nil, "config", "check", file))
		contains(t, out, "is valid")
		if !strings.Contains(warnings, want) || strings.Contains(warnings, lacksAddress) != (want != "") {
			t.Errorf("%q: %s\nwant %q", text, warnings, want)
		}
	}
}

func TestNodeJoinedSilentlyWithACertificateThatLacksItsAddress(t *testing.T) {
	for host, warnings := range map[string]int{"10.0.0.1": 1, "127.0.0.1": 0} {
		files := certtest.NewAuthority(t).Files("cache", host)
		p := start(t, command(t, nil, "serve", "--addr", devAddr(freePorts(t, 1)), "--max-memory", "16mb", "--tls-cert", files.Cert, "--tls-key", files.Key))
		p.stop(t, syscall.SIGTERM)

		if log := p.stderr.String(); strings.Count(log, lacksAddress+" 127.0.0.1") != warnings {
			t.Errorf("a certificate for %s: %s", host, log)
		}
	}
}
