package main

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/ringcache/ringcache/bench/internal/servers"
)

// withTLS adds the flags by which a server speaks TLS, with the certificate in dir.
func withTLS(line, dir string) string {
	cert, key := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	if slices.Contains(servers.Split(line), "--addr") { // ring-cache
		return fmt.Sprintf("%s --tls-cert %s --tls-key %s", line, cert, key)
	}
	return fmt.Sprintf("%s --port 0 --tls-port {port} --tls-auth-clients no --tls-cert-file %s --tls-key-file %s", line, cert, key)
}
