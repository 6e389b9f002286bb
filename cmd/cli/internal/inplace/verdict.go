package inplace

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/transport/acl"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// fixedKeys are the settings that a restart in place cannot change. They choose the sockets, the
// warm file, the slots, or whether the other members accept the node.
func fixedKeys() []string {
	return []string{
		"addr", "advertise", "source-addr", "gossip-addr", "gossip-tcp", "admin", "proxy-addr", "memcached-addr",
		"bind", "unixsocket", "unixsocketperm", "pidfile",
		"data-dir", "warm-dir", "databases",
		"single", "placement", "tokens", "weight", "zone",
		"cluster-name", "tls-cert", "tls-ca", "tls-client-cert", "tls-auth-clients",
	}
}

func valueOf(c *config.Config, key string) string {
	if key == "bind" { // it is no key, but says what addr cannot
		return c.Redis.Listening.String()
	}
	for _, e := range c.Entries {
		if e.Key == key {
			return e.Value
		}
	}
	return ""
}

// Answer reads the question of a running process, and writes whether this binary could take its place
// with a configuration. It changes nothing, and opens no port.
func Answer(in io.Reader, out io.Writer, c *config.Config, version string) error {
	var q question
	if err := json.NewDecoder(io.LimitReader(in, maxMessage)).Decode(&q); err != nil {
		return fmt.Errorf("the question of the running process: %w", err)
	}
	if q.Format != format {
		return fmt.Errorf("the running process hands over in format %d, this binary reads %d: %s", q.Format, format, bySignal)
	}
	if hasMembers := len(q.Secrets) > 0; hasMembers && (q.Protocol != respclient.PeerProtocol) {
		return fmt.Errorf("the members run another release, and %w: %s", errs.ErrOtherRelease, respclient.UpgradeAdvice)
	}

	o := &c.Options
	users, err := server.Rehearse(server.Options{Password: o.Password, Users: o.Users, ACLFile: o.ACLFile, IO: o.IO})
	if err != nil {
		return err
	}
	if err := errors.Join(q.checkFixed(c), q.checkSecrets(c, users), checkProxyLogin(c, users)); err != nil {
		return err
	}

	return json.NewEncoder(out).Encode(verdict{
		Format:    format,
		Protocol:  respclient.PeerProtocol,
		Version:   version,
		MaxMemory: o.MaxMemory,
		Cautions:  q.cautions(c, users),
	})
}

func (q *question) checkFixed(c *config.Config) error {
	var changes []string
	advice := bySignal
	for _, key := range fixedKeys() {
		was, known := q.Settings[key]
		if now := valueOf(c, key); known && now != was {
			changes = append(changes, fmt.Sprintf("%s has changed from %q to %q", key, was, now))
			advice = adviceFor(key, advice)
		}
	}

	if len(changes) == 0 {
		return nil
	}
	return fmt.Errorf("%s: undo that, or %s", strings.Join(changes, ", "), advice)
}

// adviceFor replaces the advice so far if a node with another value of the key could not join its members again.
func adviceFor(key, soFar string) string {
	if key == "placement" || key == "tokens" || key == "cluster-name" {
		return "stop all nodes and start them again, since nodes that differ in this form no cluster"
	}

	return soFar
}

// checkSecrets fails if the node and its members would not accept each other any more.
func (q *question) checkSecrets(c *config.Config, users *acl.Users) error {
	if len(q.Secrets) == 0 {
		return nil
	}

	o := &c.Options
	secrets := peer.NewSecrets(peer.SecretOptions{Cluster: o.ClusterName, Secret: o.ClusterSecret, Accepted: o.AcceptedSecrets})
	secrets.Begin(users.Credentials())
	next := digests(secrets.Ring())

	switch {
	case !slices.Contains(next, q.Secrets[0]):
		return errors.New("it would not accept the secret that the members use, which is cluster-secret or else the password: " +
			"put that into the configuration, if only under accepted-secrets")
	case secrets.Configured() && !slices.Contains(q.Secrets, next[0]): // otherwise it adopts theirs
		return errors.New("the members would not accept its new cluster-secret: first restart all of them with that under accepted-secrets")
	case secrets.Configured() && (users.Guard() < q.Guard):
		return errors.New("it would have no password, or fewer limits for clients without one, and could not join the members: " +
			"put their password, users or aclfile into the configuration")
	}
	return nil
}

// checkProxyLogin fails if the node would refuse the proxy beside it, which ends a start.
func checkProxyLogin(c *config.Config, users *acl.Users) error {
	u := &c.Proxy.Upstream
	if c.Proxy.Addr == "" || len(u.Addrs) > 0 {
		return nil
	}

	user := users.Get(cmp.Or(u.Username, acl.DefaultName))
	if user == nil || !user.Rules().Login([]byte(cmp.Or(u.Password, c.Options.Password))) {
		return errors.New("the proxy could not sign in to its node: check upstream-username and upstream-password")
	}
	return nil
}

// cautions lists what a restart with this configuration would lose.
func (q *question) cautions(c *config.Config, users *acl.Users) (all []string) {
	for _, key := range config.KeysWith(c.Custom) {
		value, changed := q.Changed[key.Name]
		if !changed {
			continue
		}
		next := valueOf(c, key.Name)
		if shown, err := key.Set(value); err != nil || shown != next {
			all = append(all, fmt.Sprintf("%s was set to %q at run time and would become %q: "+
				"put it into the configuration, as CONFIG REWRITE does", key.Name, value, next))
		}
	}

	if points, changed := q.Changed["save"]; changed && points == "" && c.StandIn().Save != "" {
		all = append(all, `save was set to "" at run time, and the keys would be saved again: set it again after the restart`)
	}
	if q.Users != q.FirstUsers && q.Users != digest(users.Lines()...) {
		all = append(all, "users or passwords were changed at run time and differ from the configuration: "+
			"keep them with ACL SAVE or CONFIG REWRITE")
	}
	if c.Options.MaxMemory != q.MaxMemory {
		all = append(all, fmt.Sprintf("max-memory was %s at the start and would be %s: the entries may have to be converted, "+
			"and clients then wait for seconds per million keys", setting.FormatSize(q.MaxMemory), setting.FormatSize(c.Options.MaxMemory)))
	}
	return all
}
