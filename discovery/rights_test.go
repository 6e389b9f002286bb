package discovery

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func TestConsulTokenWithoutNodeRead(t *testing.T) {
	for catalog, hidden := range map[string]bool{`[]`: true, `[{"Node":"server"}]`: false} {
		mux := http.NewServeMux()
		mux.HandleFunc("/v1/health/", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "[]") })
		mux.HandleFunc("/v1/catalog/nodes", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, catalog) })
		_, err := mustParse(t, "consul:http://agent/ringcache", Options{Transport: &inProcess{handler: mux}}).Seeds(t.Context())
		if (err != nil) != hidden || hidden && !strings.Contains(err.Error(), "node:read") {
			t.Errorf("catalog %s: %v", catalog, err)
		}
	}
}

func TestEtcdRenewsAnOutdatedJWT(t *testing.T) {
	revision := 0
	mux := http.NewServeMux()
	mux.HandleFunc("/v3/auth/authenticate", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, `{"token":"%d"}`, revision) })
	mux.HandleFunc("/v3/kv/range", func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != fmt.Sprint(revision) {
			http.Error(w, `{"code":3,"message":"etcdserver: revision of auth store is old"}`, http.StatusBadRequest)
			return
		}
		fmt.Fprint(w, "{}")
	})
	s := mustParse(t, "etcd:http://etcd/ringcache", Options{Token: "user:password", Transport: &inProcess{handler: mux}})
	for revision = range 2 {
		if _, err := s.Seeds(t.Context()); err != nil {
			t.Error(err)
		}
	}
}
