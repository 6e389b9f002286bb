package upgrade

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

const clusterSecret = "the secret of this test"

// deployment is what a tour visits. Recorded tours depend on its parts, their names and the forms
// of requests, so it may only grow:
//
//	node, second  a cluster, whose first member has an admin listener
//	twin          another cluster, to link with
//	old           a single node that stands for the cache of a move
//	proxy         in front of the cluster, with memcached's port and an admin listener
//	mover         a proxy in front of both the cluster and old
type deployment struct {
	t       *testing.T
	binary  string
	vars    map[string]string // $node and so on
	browser *http.Client
}

func deploy(t *testing.T, binary string) *deployment {
	jar, _ := cookiejar.New(nil)
	d := &deployment{t: t, binary: binary, browser: &http.Client{Jar: jar, Timeout: limit},
		vars: map[string]string{"password": password, "dir": t.TempDir(), "large": strings.Repeat("x", 300<<10)}}
	t.Cleanup(d.browser.CloseIdleConnections)
	for _, name := range strings.Fields("node second twin old proxy mover memcached admin proxy_admin mover_admin") {
		d.vars[name] = freeAddr(t)
	}
	must(t, os.WriteFile(filepath.Join(d.vars["dir"], "trace"), []byte(strings.Repeat("1\n2\n3\n", 20)), 0o600))
	must(t, os.WriteFile(filepath.Join(d.vars["dir"], "rules"), []byte("pay:* never\n"), 0o600))

	// The slots follow from the IDs. With random ones, the plans of the tour would sometimes list no move.
	for i, name := range []string{"node", "second"} {
		dir := filepath.Join(d.vars["dir"], name)
		must(t, os.Mkdir(dir, 0o700))
		must(t, os.WriteFile(filepath.Join(dir, "node.id"), fmt.Appendf(nil, "%040d\n", i+1), 0o600))
	}

	// The transport is the one that every system has, so that a record holds on any machine.
	const node = "--io std --link-secret the-secret-of-the-link --cluster-secret $secret --join-steps 1 --hold-down 1m "
	d.vars["secret"] = clusterSecret
	d.serve("node", node+"--zone a --admin $admin --admin-pprof --data-dir $dir/node --hotkey-sample 1 --cluster-slot-stats-enabled yes --slowlog-log-slower-than 0")
	d.serve("second", node+"--zone b --seeds $node --data-dir $dir/second")
	d.serve("twin", node+"--cluster-name twin")
	d.serve("old", "--io std --single")
	d.proxy("proxy", "--admin $proxy_admin --memcached-addr $memcached --near-cache 1mb")
	d.proxy("mover", "--admin $mover_admin --old $old --old-password $password --step 2")
	cluster(t, binary, d.vars["node"], "wait", "--healthy", "--nodes", "2", "--timeout", limit.String())
	// The records were made with this pin.
	reply(t, d.vars["node"], "RING", "PIN", "0", d.vars["node"])
	// Lists of what is being read would be empty at some moments and not at others.
	first := d.vars["node"] // the tour adds to vars meanwhile
	t.Cleanup(proc.Watch(t.Context(), 100*time.Millisecond, func() { _, _ = ask(t.Context(), first, "GET", "{a}value") }))
	return d
}

func (d *deployment) serve(name, flags string) { serve(d.t, d.binary, d.vars[name], d.words(flags)...) }

func (d *deployment) proxy(name, flags string) {
	args := d.words("proxy --io std --addr $" + name + " --password $password --upstream $node --upstream-password $password --timeout 1m " + flags)
	startProxy(d.t, d.binary, d.vars[name], args...)
}

// startProxy starts a process that ends with the test.
func startProxy(t *testing.T, binary, addr string, args ...string) {
	t.Helper()
	var g proc.Group
	t.Cleanup(g.Close)
	_, err := g.Start(t.Context(), proc.Spec{Binary: binary, Addr: addr, Args: args})
	must(t, err)
}

var word = regexp.MustCompile(`'[^']*'|\S+`)

// words splits a request as a shell would, but expands variables within single quotes too.
func (d *deployment) words(text string) (words []string) {
	for _, w := range word.FindAllString(text, -1) {
		words = append(words, os.Expand(strings.Trim(w, "'"), func(name string) string { return d.vars[name] }))
	}
	return words
}

// attempt returns a function that makes the request of a stop, adds the shape of the answer to
// seen, and says what is still missing.
func (d *deployment) attempt(s stop, seen shape) func(context.Context) error {
	return func(ctx context.Context) error {
		if err := d.request(ctx, d.words(s.request), seen); err != nil {
			return err
		}
		missing := slices.DeleteFunc(slices.Clone(s.want), func(line string) bool { return seen[line] })
		if len(missing) > 0 {
			return fmt.Errorf("the answer lacks\n\t%s", strings.Join(missing, "\n\t"))
		}
		return nil
	}
}

func (d *deployment) request(ctx context.Context, words []string, seen shape) error {
	switch target, args := words[0], words[1:]; target {
	case "cli":
		return d.cli(ctx, args, seen)
	case "GET", "POST":
		return d.http(ctx, target, args[0], strings.Join(args[1:], " "), seen)
	case "memcached":
		return d.memcached(args, seen)
	default:
		return d.command(ctx, d.vars[target], args, seen)
	}
}

func (d *deployment) cli(ctx context.Context, args []string, seen shape) error {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, d.binary, args...)
	cmd.Env, cmd.Stderr = []string{"RINGCACHE_PASSWORD=" + password, "RINGCACHE_OLD_PASSWORD=" + password}, &stderr
	out, err := cmd.Output()
	switch {
	case err != nil:
		return fmt.Errorf("%w: %.2000s%s", err, out, &stderr)
	case slices.Equal(args, []string{"drill", "--help"}):
		seen.scenarios(string(out))
	case slices.Contains(args, "json"):
		seen.text(string(out))
	default:
		// Beside its tables, the text is for people.
		columns := shape{}
		columns.plain(string(out))
		for line := range columns {
			if strings.HasPrefix(line, "column ") {
				seen[line] = true
			}
		}
	}
	return nil
}

// ask sends one command in RESP3, on a connection of its own.
func ask(ctx context.Context, addr string, args ...string) (resp.Value, error) {
	conn, err := respclient.Dial(ctx, addr, respclient.Options{Password: password, Proto: 3, DialTimeout: limit, StallAfter: limit})
	if err != nil {
		return resp.Value{}, err
	}
	defer conn.Close()
	v, err := conn.Do(ctx, resp.AppendCommandStrings(nil, args...))
	return v.Clone(), err
}

func (d *deployment) command(ctx context.Context, addr string, args []string, seen shape) error {
	refused := args[0] == "refuses"
	if refused {
		args = args[1:]
	}
	v, err := ask(ctx, addr, args...)
	switch command := strings.Join(args, " "); {
	case err != nil:
		return err
	case refused && v.Kind == resp.Error:
		seen.add("error %s", strings.Fields(v.Text())[0])
	case v.Kind == resp.Error:
		return v.Err()
	case command == "COMMAND":
		seen.commands(v)
	case command == "COMMAND DOCS":
		seen.options(v)
	default:
		seen.reply("", v)
	}
	return nil
}

// handle is a field by which a later request names a plan or a deletion, as $token or $id.
var handle = regexp.MustCompile(`"(token|id)":"([^"]+)"`)

func (d *deployment) http(ctx context.Context, method, url, body string, seen shape) error {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+url, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	res, err := d.browser.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %.500s (%v)", res.Status, text, err)
	}
	kind, _, _ := strings.Cut(res.Header.Get("Content-Type"), ";")
	seen.add("type %s", kind)
	if kind == "application/json" || strings.HasSuffix(url, "/metrics") {
		seen.text(string(text))
	}
	for _, m := range handle.FindAllSubmatch(text, -1) {
		d.vars[string(m[1])] = string(m[2])
	}
	return nil
}

// askMemcached signs in, sends lines, and returns the response to them.
func askMemcached(addr string, lines ...string) (string, error) {
	conn, err := net.DialTimeout("tcp", addr, limit)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	login := "default " + password
	_ = conn.SetDeadline(time.Now().Add(limit))
	fmt.Fprintf(conn, "set login 0 0 %d\r\n%s\r\n%s\r\nmn\r\n", len(login), login, strings.Join(lines, "\r\n"))
	text := ""
	for r := bufio.NewReader(conn); !strings.HasSuffix(text, "\nMN\r\n"); {
		line, err := r.ReadString('\n')
		if err != nil {
			return "", fmt.Errorf("after %q: %w", text, err)
		}
		text += line
	}
	return strings.TrimSuffix(strings.TrimPrefix(text, "STORED\r\n"), "MN\r\n"), nil
}

func (d *deployment) memcached(lines []string, seen shape) error {
	text, err := askMemcached(d.vars["memcached"], lines...)
	if err != nil || strings.Contains(text, "ERROR") {
		return fmt.Errorf("%q (%v)", text, err)
	}
	if first := regexp.MustCompile(`^[A-Z_]+`).FindString(text); first != "" {
		seen.add("begins with %s", first)
	}
	seen.plain(text)
	return nil
}
