package discovery

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/lib/textfile"
)

// registry speaks JSON over HTTP.
type registry struct {
	name   string // for messages
	client *http.Client
}

func newRegistry(name string, o Options) (*registry, error) {
	rt := o.Transport
	if rt == nil {
		renewing := &renewingTransport{o: o}
		if _, err := renewing.current(); err != nil {
			return nil, err
		}
		rt = renewing
	}
	return &registry{name, &http.Client{Transport: rt, Timeout: Timeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}}, nil
}

func tlsConfig(o Options) (*tls.Config, error) {
	conf := &tls.Config{MinVersion: tls.VersionTLS12}
	if o.CA != "" {
		pem, err := textfile.Read(o.CA)
		if err != nil {
			return nil, fmt.Errorf("%w: authorities of the registry: %w", errs.ErrConfig, err)
		}
		conf.RootCAs = x509.NewCertPool()
		if !conf.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("%w: %s has no certificate in PEM form", errs.ErrConfig, o.CA)
		}
	}
	if (o.Cert == "") != (o.Key == "") {
		return nil, fmt.Errorf("%w: the certificate for the registry needs its key, and the key its certificate", errs.ErrConfig)
	}
	if o.Cert != "" {
		cert, certErr := textfile.Read(o.Cert)
		key, keyErr := textfile.Read(o.Key)
		pair, err := tls.X509KeyPair(cert, key)
		if err = cmp.Or(certErr, keyErr, err); err != nil {
			return nil, fmt.Errorf("%w: certificate for the registry: %w", errs.ErrConfig, err)
		}
		conf.Certificates = []tls.Certificate{pair}
	}
	return conf, nil
}

// statusError is an answer that is no success.
type statusError struct {
	who    string
	status int
	text   string
}

func (e *statusError) Error() string {
	s := fmt.Sprintf("%s answers %d %s", e.who, e.status, http.StatusText(e.status))
	if e.text != "" {
		s += ": " + e.text
	}
	switch e.status {
	case http.StatusUnauthorized, http.StatusForbidden:
		s += "; check discovery-token"
	case http.StatusNotFound:
		s += "; check the address and that it is the registry that was meant"
	}
	return s
}

func statusOf(err error) int {
	var s *statusError
	if errors.As(err, &s) {
		return s.status
	}
	return 0
}

// do sends in as JSON (nothing if nil) and decodes the first JSON value of a 200
// into out (nothing if nil).
func (g *registry) do(ctx context.Context, method, target string, header http.Header, in, out any) error {
	var body io.Reader
	if in != nil {
		text, err := json.Marshal(in)
		if err != nil {
			return err
		}
		body = bytes.NewReader(text)
	}
	req, err := http.NewRequestWithContext(ctx, method, target, body)
	if err != nil {
		return err
	}
	maps.Copy(req.Header, header)
	if in != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	resp, err := g.client.Do(req)
	if err != nil {
		var u *url.Error // which repeats the whole URL
		if errors.As(err, &u) {
			err = u.Err
		}
		return fmt.Errorf("%s at %s does not answer: %w", g.name, req.URL.Host, err)
	}
	defer resp.Body.Close()
	limited := &io.LimitedReader{R: resp.Body, N: MaxBody}
	if resp.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(io.LimitReader(limited, 512)) // what cannot be read is not told
		return &statusError{g.name + " at " + req.URL.Host, resp.StatusCode, strings.TrimSpace(string(text))}
	}
	if out == nil {
		return nil
	}
	if err := json.NewDecoder(limited).Decode(out); err != nil {
		if limited.N <= 0 {
			return fmt.Errorf("%s at %s answers more than %d bytes", g.name, req.URL.Host, MaxBody)
		}
		return fmt.Errorf("%s at %s does not answer in JSON, is it that registry? %w", g.name, req.URL.Host, err)
	}
	return nil
}

// parseRegistry splits "http://host:port[,host:port]/path".
func parseRegistry(kind, rest string) (bases []string, path string, err error) {
	bad := func(why string) error {
		return fmt.Errorf("%w: %s:%s %s; write for example %s:http://10.0.0.1:2379/ringcache", errs.ErrConfig, kind, redact(rest), why, kind)
	}
	scheme, after, ok := strings.Cut(rest, "://")
	if !ok || scheme != "http" && scheme != "https" {
		return nil, "", bad("does not begin with http:// or https://")
	}
	hosts, path, _ := strings.Cut(after, "/")
	path = strings.Trim(path, "/")
	if path == "" || strings.ContainsAny(path, "?#") {
		return nil, "", bad("does not end with a name")
	}
	for host := range strings.SplitSeq(hosts, ",") {
		u, err := url.Parse(scheme + "://" + host)
		if err != nil || u.Host == "" || u.User != nil {
			return nil, "", bad("has no valid host (credentials belong in the token)")
		}
		bases = append(bases, scheme+"://"+u.Host)
	}
	return bases, path, nil
}

// redact hides what stands before an @.
func redact(s string) string {
	if i := strings.LastIndexByte(s, '@'); i >= 0 {
		return "..." + s[i:]
	}
	return s
}
