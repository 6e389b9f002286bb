package deploy

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestChartHasVolumesUnlessToldNotTo(t *testing.T) {
	needs(t, "helm")

	for flags, want := range map[string]bool{"": true, withVolumes: true, withoutVolumes: false} {
		manifests := sh(t, "cd ..; helm template x deploy/helm %s", flags)

		for _, text := range []string{"volumeClaimTemplates", "data-dir: /data", "fsGroup"} {
			if strings.Contains(manifests, text) != want {
				t.Errorf("%q: want %s in the manifests: %v", flags, text, want)
			}
		}
		if !want && !strings.Contains(manifests, `data-dir: "off"`) {
			t.Errorf("%q: want data-dir off, or each pod warns of its read-only root", flags)
		}
	}
}

func TestChartTakesTheValuesOfRelease030(t *testing.T) {
	needs(t, "helm")

	manifests := sh(t, "cd testdata/0.3.0; helm template x ../../helm -f helm-values.yaml -f helm-volumes.yaml -f helm-unsharded.yaml")
	for _, text := range []string{"volumeClaimTemplates", "max-value: 4mb", "placement: unsharded"} {
		if !strings.Contains(manifests, text) {
			t.Errorf("want %q in\n%s", text, manifests)
		}
	}
}

func TestChartRefusesAnUpgradeThatAddsOrRemovesVolumes(t *testing.T) {
	needs(t, "helm")

	const noClaims = `{}`
	const claims = `{"volumeClaimTemplates": [{"metadata": {"name": "data"}}]}`

	for _, tc := range []struct{ running, flags, want string }{
		{noClaims, "", "has no volumes, and no upgrade can change that: set persistence.enabled=false"},
		{noClaims, "--set persistence.enabled=false", "kind: StatefulSet"},
		{claims, "", "kind: StatefulSet"},
		{claims, "--set persistence.enabled=false", "has volumes, and no upgrade can change that: set persistence.enabled=true"},
	} {
		out, _ := shell("helm template ringcache helm --is-upgrade --dry-run=server --disable-openapi-validation --kubeconfig %s %s 2>&1",
			kubernetesWith(t, tc.running), tc.flags)
		if !strings.Contains(out, tc.want) {
			t.Errorf("a StatefulSet with %s, and the flags %q: want %q in\n%s", tc.running, tc.flags, tc.want, out)
		}
	}
}

// kubernetesWith returns the kubeconfig of an API server whose only object is the StatefulSet ringcache, with the given spec.
func kubernetesWith(t *testing.T, spec string) string {
	resource := func(name, kind string) string {
		return fmt.Sprintf(`{"name": %q, "kind": %q, "namespaced": true, "verbs": ["get"]}`, name, kind)
	}
	list := func(version string, resources ...string) string {
		return fmt.Sprintf(`{"groupVersion": %q, "resources": [%s]}`, version, strings.Join(resources, ","))
	}
	group := func(name string) string {
		return fmt.Sprintf(`{"name": %q, "versions": [{"groupVersion": "%[1]s/v1", "version": "v1"}]}`, name)
	}

	answers := map[string]string{
		"/version": `{"major": "1", "minor": "34", "gitVersion": "v1.34.0"}`,
		"/api":     `{"versions": ["v1"]}`,
		"/apis":    fmt.Sprintf(`{"groups": [%s, %s, %s]}`, group("apps"), group("policy"), group("networking.k8s.io")),

		"/api/v1":                    list("v1", resource("secrets", "Secret"), resource("configmaps", "ConfigMap"), resource("services", "Service")),
		"/apis/apps/v1":              list("apps/v1", resource("statefulsets", "StatefulSet")),
		"/apis/policy/v1":            list("policy/v1", resource("poddisruptionbudgets", "PodDisruptionBudget")),
		"/apis/networking.k8s.io/v1": list("networking.k8s.io/v1", resource("networkpolicies", "NetworkPolicy")),

		"/apis/apps/v1/namespaces/default/statefulsets/ringcache": `{"apiVersion": "apps/v1", "kind": "StatefulSet", "spec": ` + spec + `}`,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer, known := answers[r.URL.Path]
		if !known {
			http.NotFound(w, r)
			return
		}

		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, answer)
	}))
	t.Cleanup(server.Close)

	path := t.TempDir() + "/kubeconfig"
	check(t, save(path, fmt.Sprintf(`{clusters: [{name: c, cluster: {server: %q}}], contexts: [{name: c, context: {cluster: c}}], current-context: c}`, server.URL)))

	return path
}
