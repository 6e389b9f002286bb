package ringcache

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/ops/controlclient"
	"github.com/ringcache/ringcache/internal/transport/certs"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// The two sides share the link secret and an authority, and no password.
func TestClusterLinkOverRealSockets(t *testing.T) {
	cert, key := selfSigned(t)
	for name, o := range map[string]Options{"plain": {}, "tls": {TLSCert: cert, TLSKey: key, TLSCA: cert}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o.Addr, o.MaxMemory, o.LinkSecret = "127.0.0.1:0", 16<<20, "a secret for the link alone"
			passwords, ctx := []string{"east", "west"}, t.Context()
			var nodes []*Node
			for _, o.Password = range passwords {
				nodes = append(nodes, open(t, o))
			}
			err := nodes[0].Set(ctx, "k", []byte("v"), 0)
			for i, n := range nodes {
				dial := respclient.Options{Password: passwords[i], DialTimeout: time.Minute}
				if o.TLSCert != "" {
					store, bad := certs.Load(certs.Files{Cert: cert, Key: key, CA: cert}, nil, slog.New(slog.DiscardHandler))
					if bad != nil {
						t.Fatal(bad)
					}
					dial.Dialer = store.Dialer(new(net.Dialer))
				}
				c, _ := controlclient.NewClient(dial, n.Addr())
				_, refused := c.Order(ctx, "LINK", "ADD", "twin", "none", nodes[1-i].Addr())
				err = cmp.Or(err, refused, c.Close())
			}
			await := func(n *Node, want error) {
				t.Helper()
				if err == nil {
					err = proc.Poll(ctx, time.Minute, func(ctx context.Context) error {
						if _, err := n.Get(ctx, "k"); !errors.Is(err, want) {
							return cmp.Or(err, errors.New("the key is still there"))
						}
						return nil
					})
				}
				if err != nil {
					t.Fatalf("%v: %+v", err, n.Stats().Links)
				}
			}
			await(nodes[1], nil)
			_, err = nodes[1].Remove(ctx, "k")
			await(nodes[0], ErrNotFound)
		})
	}
}

func TestTheLinkSecretMustBeItsOwn(t *testing.T) {
	const secret = "one secret for everything"
	for _, o := range []Options{{LinkSecret: secret, ClusterSecret: secret}, {LinkSecret: secret, Password: secret}, {LinkSecret: "short"}} {
		if _, err := Open(o); !errors.Is(err, ErrConfig) {
			t.Errorf("%+v: %v", o, err)
		}
	}
}
