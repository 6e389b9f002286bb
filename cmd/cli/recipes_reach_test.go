package cli

import (
	"net"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/node/setting"
)

// These tests hold the recipes for the admin port to what they advertise.

type composeService struct {
	Command     string
	Environment map[string]string
	Ports       []string
	NetworkMode string `yaml:"network_mode"`
}

func composeServices(t *testing.T, file string) map[string]composeService {
	var compose struct{ Services map[string]composeService }
	parseRecipe(t, readRecipe(t, "deploy/compose/"+file), &compose)

	return compose.Services
}

func TestPrometheusRecipeCouldNotReachTheProductionFile(t *testing.T) {
	_, recipe, _ := strings.Cut(readRecipe(t, "docs/operate/monitoring.md"), "## Prometheus")
	line := regexp.MustCompile(`(?m)^admin: (\S+)`)
	admin := line.FindStringSubmatch(recipe)
	target := regexp.MustCompile(`url: http://(\S+)/sd`).FindStringSubmatch(recipe)
	if (admin == nil) || (target == nil) {
		t.Fatalf("the recipe needs an admin address and a target:\n%s", recipe)
	}

	path := filepath.Join(t.TempDir(), "ringcache.yaml")
	writeFile(t, path, line.ReplaceAllString(readRecipe(t, nodeFile), admin[0]))
	settings := settingsOf(t, secretsOfARecipe, "ringcache", "serve", "--config", path)

	host, _, _ := net.SplitHostPort(settings["addr"])
	if reached := strings.Replace(settings["admin"], "0.0.0.0", host, 1); reached != target[1] {
		t.Errorf("the node listens on %s, and Prometheus asks %s", settings["admin"], target[1])
	}

	for _, page := range []string{nodeFile, "docs/operate/production.md"} {
		contains(t, readRecipe(t, page), admin[1])
	}

	// Who does without Prometheus opens nothing.
	for _, file := range []string{nodeFile, proxyFile} {
		if addr := line.FindStringSubmatch(readRecipe(t, file))[1]; setting.Exposed(addr) {
			t.Errorf("%s has admin: %s", file, addr)
		}
	}
}

func TestConsoleCouldNotBeOpenedUnderCompose(t *testing.T) {
	overlay := composeServices(t, "console.yaml")
	front := overlay["console"]
	name := strings.TrimPrefix(front.NetworkMode, "service:")
	admin := composeServices(t, "cluster.yaml")[name].Environment["RINGCACHE_ADMIN"]

	_, text, _ := strings.Cut(readRecipe(t, "docs/start/containers.md"), "exec "+name+" ringcache console --url ")
	browser, err := url.Parse(strings.TrimSpace(strings.SplitN(text, "\n", 2)[0]))
	if (err != nil) || (browser.Scheme != "https") || (admin == "") || setting.Exposed(admin) {
		t.Fatalf("the manual opens %v, %v, and %s listens on %q", browser, err, name, admin)
	}

	contains(t, front.Command, "--from "+browser.Host, "--to "+admin)
	if ports := strings.Join(overlay[name].Ports, " "); ports != "127.0.0.1:"+browser.Port()+":"+browser.Port() {
		t.Errorf("%s publishes %s", name, ports)
	}

	// The same node on ports of the test's own.
	var environ []string
	for variable, value := range overlay[name].Environment {
		environ = append(environ, variable+"="+value)
	}
	base := freePorts(t, 2)
	start(t, command(t, environ, "serve", "--addr", devAddr(base), "--admin", devAddr(base+1), "--max-memory", "16mb", "--password", "secret"))

	// This does what Caddy does with a request that has come through Docker's gateway.
	caddy := httptest.NewTLSServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: devAddr(base + 1)})
		r.Out.Host = browser.Host
		r.Out.Header.Set("X-Forwarded-For", "172.18.0.1")
		r.Out.Header.Set("X-Forwarded-Proto", "https")
	}})
	defer caddy.Close()

	link, _ := runTo(t, exitOK, command(t, nil, "console", "--password", "secret", "--addr", devAddr(base), "--url", caddy.URL))
	contains(t, whole(caddy.Client().Get(caddy.URL+"/console/")), "200 OK", "app.js")
	contains(t, redeem(t, caddy.Client(), link), "200 OK", "Secure")
}
