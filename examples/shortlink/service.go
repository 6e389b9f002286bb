// Package shortlink is a short-link service whose database is protected by ring-cache's SDK.
// This file has all the caching, http.go the routes and sqlite.go the queries.
package shortlink

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"time"

	"github.com/ringcache/ringcache/client"
)

const maxTarget = 2048

// ErrTarget is returned for an address that cannot be shortened.
var ErrTarget = fmt.Errorf("the address must start with http:// or https://, name a host and have at most %d bytes", maxTarget)

// Store is the database. Its reads return client.ErrNotFound for a missing row.
type Store interface {
	Link(ctx context.Context, code string) (target string, err error)
	AddLink(ctx context.Context, code, target string) error
	File(ctx context.Context, name string) ([]byte, error)
	PutFile(ctx context.Context, name string, data []byte) error
}

// Options configure the service's two caches.
type Options struct {
	Links client.CacheOptions[string, string]
	Files client.CacheOptions[string, []byte]
}

// DefaultOptions has every protection on. Leases and negative caching need no option.
func DefaultOptions() Options {
	return Options{
		Links: client.CacheOptions[string, string]{
			Name:         "link",
			TTL:          time.Minute,
			StaleIfError: time.Hour, // if the database fails, an expired link will do
			LoadRate:     100,       // queries a second, however empty the cache is
			// If the cache fails: answer from memory, else query 10 times a second, else refuse.
			Policy: client.ServeStale(time.Hour, client.RateLimited(10, client.FailFast)),
		},
		Files: client.CacheOptions[string, []byte]{Name: "file", Chunk: true, LoadRate: 20},
	}
}

// Service keeps short links, and files for them to point to.
type Service struct {
	db    Store
	links *client.Cache[string, string]
	files *client.Cache[string, []byte]
}

// New returns a service that reads db through c.
func New(db Store, c *client.Client, o Options) (*Service, error) {
	o.Links.Loader = client.LoaderFunc[string, string](db.Link)
	o.Files.Loader = client.LoaderFunc[string, []byte](db.File)
	links, linksErr := client.NewCache(c, o.Links)
	files, filesErr := client.NewCache(c, o.Files)
	if err := errors.Join(linksErr, filesErr); err != nil {
		return nil, err
	}
	return &Service{db, links, files}, nil
}

// Resolve returns the target of a link, or client.ErrNotFound.
func (s *Service) Resolve(ctx context.Context, code string) (string, error) {
	return s.links.Get(ctx, code)
}

// Shorten stores a link and returns its code. Nobody can have asked for a random code
// before, so there is nothing to invalidate.
func (s *Service) Shorten(ctx context.Context, target string) (string, error) {
	u, err := url.Parse(target)
	if err != nil || len(target) > maxTarget || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" {
		return "", ErrTarget
	}
	code := rand.Text()[:10]
	if err := s.db.AddLink(ctx, code, u.String()); err != nil {
		return "", err
	}
	return code, nil
}

// File returns the content of a file, or client.ErrNotFound.
func (s *Service) File(ctx context.Context, name string) ([]byte, error) {
	return s.files.Get(ctx, name)
}

// PutFile stores or replaces a file: commit first, then invalidate.
func (s *Service) PutFile(ctx context.Context, name string, data []byte) error {
	if err := s.db.PutFile(ctx, name, data); err != nil {
		return err
	}
	if err := s.files.Invalidate(ctx, name); err != nil {
		// The file is saved, and the SDK repeats the delete when the cache is back.
		slog.WarnContext(ctx, "invalidation delayed", "file", name, "error", err)
	}
	return nil
}
