package shortlink

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"

	"github.com/ringcache/ringcache/client"
)

const (
	maxPath = 128
	maxForm = 4 * maxTarget // leaves room for percent-encoding
)

// Handler returns the service's routes. It refuses writes that come from another origin.
func (s *Service) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("POST /links", route(s.create))
	mux.Handle("GET /s/{code}", route(s.redirect))
	mux.Handle("GET /files/{name}", route(s.download))
	return http.NewCrossOriginProtection().Handler(http.MaxBytesHandler(mux, maxForm))
}

func (s *Service) create(w http.ResponseWriter, r *http.Request) error {
	code, err := s.Shorten(r.Context(), strings.TrimSpace(r.PostFormValue("url")))
	if err != nil {
		return err
	}
	w.Header().Set("Location", "/s/"+code)
	w.WriteHeader(http.StatusCreated)
	fmt.Fprintln(w, "/s/"+code)
	return nil
}

func (s *Service) redirect(w http.ResponseWriter, r *http.Request) error {
	target, err := s.Resolve(r.Context(), r.PathValue("code"))
	if err != nil {
		return err
	}
	http.Redirect(w, r, target, http.StatusFound)
	return nil
}

func (s *Service) download(w http.ResponseWriter, r *http.Request) error {
	data, err := s.File(r.Context(), r.PathValue("name"))
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Write(data)
	return nil
}

// route is a handler whose error becomes the response.
type route func(http.ResponseWriter, *http.Request) error

func (handle route) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if len(r.URL.Path) > maxPath {
		http.NotFound(w, r)
		return
	}
	switch err := handle(w, r); {
	case err == nil:
	case errors.Is(err, ErrTarget):
		http.Error(w, err.Error(), http.StatusBadRequest)
	case errors.Is(err, client.ErrNotFound):
		http.NotFound(w, r)
	case errors.Is(err, client.ErrOverloaded), errors.Is(err, client.ErrUnavailable):
		w.Header().Set("Retry-After", "1")
		http.Error(w, "too busy; try again in a second", http.StatusServiceUnavailable)
	default:
		slog.ErrorContext(r.Context(), "request failed", "path", r.URL.Path, "error", err)
		http.Error(w, "internal error", http.StatusInternalServerError)
	}
}
