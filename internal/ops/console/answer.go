package console

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// built holds the output of `make console`, whose sources are in web/.
//
//go:embed assets
var built embed.FS

const (
	jsonType  = "application/json"
	leastGzip = 1400 // bytes; less fits a packet anyway
)

// answer is a body that is encoded once and may be sent many times.
type answer struct {
	kind, etag string
	body       []byte
	zipped     func() []byte

	// If whole is set, body is only for pages that have an answer from since (Unix ms) or later.
	whole func() (*answer, error)
	since int64

	findings []diagnose.Finding // instead of a body, in answers that become part of the cluster report
}

// zippers are shared because each takes a megabyte.
var zippers = sync.Pool{New: func() any {
	z, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
	return z
}}

// zipBlock is after how many bytes gzip chooses its codes anew. Code, English and Chinese need different ones.
const zipBlock = 32 << 10

func zip(z *gzip.Writer, body []byte) []byte {
	var b bytes.Buffer
	z.Reset(&b)
	for block := range slices.Chunk(body, zipBlock) {
		_, _ = z.Write(block) // a Buffer takes everything
		if len(block) == zipBlock {
			_ = z.Flush()
		}
	}
	_ = z.Close()
	return b.Bytes()
}

func loadAssets() map[string]*answer {
	all := map[string]*answer{}
	z, _ := gzip.NewWriterLevel(nil, gzip.BestCompression) // the level is valid
	for name, kind := range map[string]string{"index.html": "text/html", "app.js": "text/javascript", "app.css": "text/css", "icon.svg": "image/svg+xml"} {
		body, _ := built.ReadFile("assets/" + name) // embedded
		zipped := zip(z, body)
		all[strings.TrimPrefix(name, "index.html")] = &answer{kind: kind + "; charset=utf-8", body: body,
			etag: fmt.Sprintf(`W/"%.8x"`, sha256.Sum256(body)), zipped: func() []byte { return zipped }}
	}
	return all
}

func jsonAnswer(body []byte) (*answer, error) {
	if len(body) > maxAnswer {
		return nil, failf(http.StatusServiceUnavailable, "large", "the answer has %d bytes, limit %d; the ringcache command has no such limit", len(body), maxAnswer)
	}
	return &answer{kind: jsonType, body: body, zipped: sync.OnceValue(func() []byte {
		z := zippers.Get().(*gzip.Writer)
		defer zippers.Put(z)
		return zip(z, body)
	})}, nil
}

func marshal(v any) (*answer, error) {
	body, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	return jsonAnswer(body)
}

func (a *answer) send(w http.ResponseWriter, r *http.Request) {
	h, body := w.Header(), a.body
	h.Set("Content-Type", a.kind)
	if a.etag != "" {
		h.Set("Cache-Control", "no-cache")
		h.Set("Vary", "Accept-Encoding")
		h.Set("ETag", a.etag)
		if r.Header.Get("If-None-Match") == a.etag {
			w.WriteHeader(http.StatusNotModified)
			return
		}
	}
	if len(body) >= leastGzip && strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		h.Set("Content-Encoding", "gzip")
		body = a.zipped()
	}
	h.Set("Content-Length", strconv.Itoa(len(body)))
	_, _ = w.Write(body) // fails only if the caller has gone
}

// failure is a refusal. Pages translate the code, or show the text.
type failure struct {
	status int
	Code   string  `json:"code"`
	Text   string  `json:"error"`
	Access *access `json:"access,omitempty"`
}

func (f *failure) Error() string { return f.Text }

func failf(status int, code, format string, args ...any) *failure {
	return &failure{status: status, Code: code, Text: fmt.Sprintf(format, args...)}
}

var (
	errNotFound    = failf(http.StatusNotFound, "path", "there is no such page")
	errCrossOrigin = failf(http.StatusForbidden, "origin", "requests from other sites are refused")
	errLogin       = failf(http.StatusUnauthorized, "login", "log in first, or open the link that `ringcache console` prints")
)

func invalid(format string, args ...any) *failure {
	return failf(http.StatusBadRequest, "invalid", format, args...)
}

func busy(what string, limit int) error {
	return failf(http.StatusServiceUnavailable, "busy", "the console takes %d %s; try again in 3 seconds, or use another node's", limit, what)
}

func forbidden(user, subcommand string) error {
	return failf(http.StatusForbidden, "forbidden", "user %s may not run RING %s with these arguments", user, subcommand)
}

// chinese has the refusals that a browser gets instead of a page, by code.
var chinese = map[string]string{
	"insecure": "控制台不通过明文 HTTP 响应其他机器或未知代理，以免密码泄露。请启用 admin-tls 并使用 https，或在 admin-proxies 中列出 TLS 代理，或使用通往 admin 地址的 SSH 隧道、kubectl port-forward。/metrics 和 /readyz 不受影响。",
	"host":     "控制台不响应该域名。请将它加入 admin-hosts，或改用 IP 地址。",
	"busy":     "该节点的控制台繁忙。请 3 秒后重试，或改用其他节点。",
	"path":     "页面不存在。",
}

// refuse answers with an error: JSON for the API, and text for a person.
func refuse(w http.ResponseWriter, r *http.Request, err error) {
	f := failf(http.StatusBadGateway, "failed", "%v", err)
	if !errors.As(err, &f) && errors.As(err, new(resp.ReplyError)) {
		code, text, _ := strings.Cut(err.Error(), " ")
		switch code {
		case "NOPERM":
			f = failf(http.StatusForbidden, "forbidden", "%s", text)
		case "ERR":
			f = invalid("%s", text)
		}
	}
	if f.status == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", "3")
	}
	if !isAPI(r) {
		text := f.Text
		if strings.HasPrefix(cmp.Or(r.URL.Query().Get("lang"), r.Header.Get("Accept-Language")), "zh") {
			text = strings.TrimSpace(chinese[f.Code] + "\n\n" + text)
		}
		http.Error(w, text, f.status)
		return
	}
	w.Header().Set("Content-Type", jsonType)
	w.WriteHeader(f.status)
	_ = json.NewEncoder(w).Encode(f) // fails only if the caller has gone
}

// decode reads the request's JSON.
func (r *call) decode(into any) error {
	d := json.NewDecoder(http.MaxBytesReader(r.w, r.Body, maxBody))
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		return invalid("the request must be a JSON object of at most %d bytes: %.200v", maxBody, err)
	}
	return nil
}
