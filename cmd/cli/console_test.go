package cli

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// whole returns an answer with its status line and headers.
func whole(r *http.Response, err error) string {
	if err != nil {
		return err.Error()
	}
	defer r.Body.Close()
	body, _ := io.ReadAll(r.Body)
	return fmt.Sprintln(r.Status, r.Header, string(body))
}

// redeem does what a page does with a link.
func redeem(t *testing.T, c *http.Client, link string) string {
	t.Helper()
	base, ticket, _ := strings.Cut(strings.TrimSpace(link), "#ticket=")
	return whole(c.Post(base+"api/login", "application/json", strings.NewReader(`{"ticket":"`+ticket+`"}`)))
}

func TestConsoleLinksAndDiscovery(t *testing.T) {
	base := freePorts(t, 4)
	a, b, adminA, adminB := devAddr(base), devAddr(base+1), devAddr(base+2), devAddr(base+3)
	start(t, command(t, nil, "serve", "--addr", a, "--admin", adminA, "--max-memory", "16mb", "--password", "secret"))
	start(t, command(t, nil, "serve", "--addr", b, "--admin", adminB, "--max-memory", "16mb", "--seeds", a, "--console=off", "--password", "secret"))

	runTo(t, exitFailed, command(t, nil, "console", "--addr", a))
	link, _ := runTo(t, exitOK, command(t, nil, "console", "--addr", a, "--password", "secret"))
	contains(t, redeem(t, http.DefaultClient, link), "200 OK", "HttpOnly; SameSite=Strict")
	contains(t, redeem(t, http.DefaultClient, link), "401", "has been used")
	link, _ = runTo(t, exitOK, command(t, nil, "console", "--addr", a, "--password", "secret", "--url", "https://cache.example/"))
	contains(t, link, "https://cache.example/console/#ticket=")

	_, stderr := runTo(t, exitFailed, command(t, nil, "console", "--addr", b, "--password", "secret"))
	contains(t, stderr, "has no console")
	contains(t, whole(http.Get("http://"+adminB+"/console/")), "404", "is off")
	contains(t, whole(http.Get("http://"+adminB+"/sd")), `"targets":["`+adminA+`"]`, `"targets":["`+adminB+`"]`, "application/json")
}

func TestConsoleOverTLSBesidePlainProbes(t *testing.T) {
	donor := httptest.NewTLSServer(nil) // for its certificate, and a client that trusts it
	defer donor.Close()
	key, _ := x509.MarshalPKCS8PrivateKey(donor.TLS.Certificates[0].PrivateKey)
	file := filepath.Join(t.TempDir(), "both.pem")
	text := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: donor.Certificate().Raw}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	base := freePorts(t, 2)
	addr, admin := devAddr(base), devAddr(base+1)
	start(t, command(t, nil, "serve", "--addr", addr, "--admin", admin, "--max-memory", "16mb", "--admin-tls", "--tls-cert", file, "--tls-key", file))
	link, _ := runTo(t, exitOK, command(t, nil, "console", "--addr", addr, "--tls", "--tls-ca", file))
	contains(t, link, "https://"+admin)
	contains(t, redeem(t, donor.Client(), link), "200 OK", "HttpOnly; Secure; SameSite=Strict")
	contains(t, whole(donor.Client().Get("https://"+admin+"/console/")), "200 OK", "app.js")
	contains(t, whole(http.Get("http://"+admin+"/readyz")), "200 OK")
}
