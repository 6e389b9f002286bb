package deploy

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

const (
	apiAddr = "127.0.0.1:6443"
	core    = "/api/v1/namespaces/default/"
)

// apiServer is a client of the test's kube-apiserver.
type apiServer struct {
	client http.Client
	token  string
}

// startKubernetes runs etcd, kube-apiserver and the controllers, and points helm and kubectl at them.
func startKubernetes(t *testing.T) *apiServer {
	privateNetwork(t, "pods", "192.0.2.1/24")
	dir, roots := certificate(t), x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(read(t, dir+"/ca.crt")))
	api := &apiServer{http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}, rand.Text()}
	check(t, save(dir+"/tokens", api.token+",test,1\n"))
	check(t, save(dir+"/config", fmt.Sprintf(`
current-context: test
contexts: [{name: test, context: {cluster: test, user: test, namespace: default}}]
clusters: [{name: test, cluster: {server: "https://%s", certificate-authority: ca.crt}}]
users: [{name: test, user: {token: %s}}]`, apiAddr, api.token)))
	t.Setenv("KUBECONFIG", dir+"/config")
	t.Setenv("HOME", dir)

	daemon(t, "127.0.0.1:2379", "etcd --data-dir %s/etcd", dir)
	daemon(t, apiAddr, `kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 --advertise-address 192.0.2.1
		--service-cluster-ip-range 198.51.100.0/24 --token-auth-file %s/tokens --tls-cert-file %[1]s/tls.crt --tls-private-key-file %[1]s/tls.key
		--service-account-issuer test --service-account-key-file %[1]s/tls.crt --service-account-signing-key-file %[1]s/tls.key`, dir)
	eventually(t, "the API server is ready", func() bool { return api.call("GET", "/readyz", "", nil) == nil })
	daemon(t, apiAddr, `kube-controller-manager --kubeconfig %s/config --secure-port 0 --leader-elect=false
		--controllers statefulset,disruption,endpointslice,serviceaccount,garbagecollector`, dir)
	eventually(t, "the controllers run", func() bool { return api.call("GET", core+"serviceaccounts/default", "", nil) == nil })
	check(t, api.call("POST", "/api/v1/nodes", `{"metadata": {"name": "test"}}`, nil))
	sh(t, "kubectl label namespace default pod-security.kubernetes.io/enforce=restricted")
	return api
}

func (a *apiServer) call(method, path, body string, reply any) error {
	req, err := http.NewRequest(method, "https://"+apiAddr+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+a.token)
	if method == "PATCH" {
		req.Header.Set("Content-Type", "application/merge-patch+json")
	}
	r, err := a.client.Do(req)
	if err != nil {
		return err
	}
	defer r.Body.Close()
	data, err := io.ReadAll(r.Body)
	switch {
	case r.StatusCode >= 300:
		return fmt.Errorf("%s %s: %s", method, path, data)
	case err != nil || reply == nil:
		return err
	}
	return json.Unmarshal(data, reply)
}
