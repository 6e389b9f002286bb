package shortlink_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/client/clienttest"
	"github.com/ringcache/ringcache/examples/shortlink"
)

// withService runs test in virtual time, on SQLite and real nodes in this process.
func withService(t *testing.T, test func(*testing.T, *shortlink.Service, *clienttest.Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		db, err := shortlink.OpenSQLite(t.Context(), filepath.Join(t.TempDir(), "links.db"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { db.Close() })
		cluster := clienttest.New(t, clienttest.Options{Nodes: 1})
		s, err := shortlink.New(db, cluster.Client(client.Options{}), shortlink.DefaultOptions())
		if err != nil {
			t.Fatal(err)
		}
		test(t, s, cluster)
	})
}

func get(s *shortlink.Service, path string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	s.Handler().ServeHTTP(w, httptest.NewRequest("GET", path, nil))
	return w
}

func shorten(s *shortlink.Service, target string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	r := httptest.NewRequest("POST", "/links", strings.NewReader("url="+url.QueryEscape(target)))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	s.Handler().ServeHTTP(w, r)
	return w
}

func TestOnlyWebAddressesAreShortened(t *testing.T) {
	withService(t, func(t *testing.T, s *shortlink.Service, _ *clienttest.Cluster) {
		for _, target := range []string{
			"", "a.test", "//a.test", "http://", "http://:80", "https:a.test", "ftp://a.test",
			"javascript://a.test/", "data:text/html,x", "http://a.test/\r\nX: y",
			"http://a.test/" + strings.Repeat("x", 2048), "http://a.test/" + strings.Repeat("x", 1<<20),
		} {
			if status := shorten(s, target).Code; status != http.StatusBadRequest {
				t.Errorf("%.40q: status %d, want 400", target, status)
			}
		}
		path := shorten(s, " HTTPS://a.test/é?q=1#top\n").Header().Get("Location")
		if got := get(s, path).Header().Get("Location"); got != "https://a.test/%C3%A9?q=1#top" {
			t.Errorf("redirected to %q", got)
		}
	})
}

func TestCacheFailureIsRationed(t *testing.T) {
	withService(t, func(t *testing.T, s *shortlink.Service, cluster *clienttest.Cluster) {
		known := shorten(s, "https://a.test").Header().Get("Location")
		get(s, known)
		synctest.Wait()
		cluster.Freeze(cluster.Owner("link:"))
		statuses := map[int]int{}
		for i := range 100 {
			statuses[get(s, known).Code]++
			statuses[get(s, fmt.Sprint("/s/", i)).Code]++
		}
		if got, want := fmt.Sprint(statuses), "map[302:100 404:10 503:90]"; got != want {
			t.Errorf("statuses are %s, want %s", got, want)
		}
	})
}

func TestReplacedFileIsServedAtOnce(t *testing.T) {
	withService(t, func(t *testing.T, s *shortlink.Service, _ *clienttest.Cluster) {
		for _, name := range []string{"a", strings.Repeat("a", 5000)} {
			if status := get(s, "/files/"+name).Code; status != http.StatusNotFound {
				t.Errorf("%.20s: status %d, want 404", name, status)
			}
		}
		for _, content := range []string{"first", "second"} {
			if err := s.PutFile(t.Context(), "a", []byte(content)); err != nil {
				t.Fatal(err)
			}
			if got := get(s, "/files/a").Body.String(); got != content {
				t.Errorf("got %q, want %q", got, content)
			}
		}
	})
}
