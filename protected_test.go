package ringcache

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/certs"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// distantConn is a connection on loopback that seems to lead to another machine.
type distantConn struct{ net.Conn }

func (distantConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 7001} }

type distantListener struct{ net.Listener }

func (l distantListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()

	return distantConn{conn}, err
}

// distantNode is a node, and how a client reaches it.
type distantNode struct {
	*Node
	dial respclient.Dialer
}

// openDistant is Open for a node to which every connection seems to come from another machine. It takes real sockets,
// since a simulated cluster has servers of its own and would not show what Open makes of the options.
func openDistant(t *testing.T, o Options) distantNode {
	t.Helper()

	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	o.Addr = "127.0.0.1:0"
	o.MaxMemory = 16 << 20
	o.IO = "std"

	instance, err := node.OpenInstance(t.Context(), node.InstanceOptions{Values: setting.Values(o), Listeners: []net.Listener{distantListener{ln}}})
	if err != nil {
		t.Fatal(err)
	}

	n := &Node{instance: instance, n: instance.Node()}
	t.Cleanup(func() { _ = n.Close() })

	if o.TLSCert == "" {
		return distantNode{n, func(ctx context.Context, addr string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", addr)
		}}
	}

	store, err := certs.Load(certs.Files{Cert: o.TLSCert, Key: o.TLSKey, CA: o.TLSCA}, nil, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}

	return distantNode{n, store.Dialer(new(net.Dialer))}
}

// askWithSecret returns the reply to a command, or the error, as text. Without a secret it asks as a stranger.
func askWithSecret(t *testing.T, n distantNode, secret, command string) string {
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := n.dial(ctx, addr)

		return distantConn{conn}, err
	}

	c, err := respclient.Dial(t.Context(), n.Addr(), respclient.Options{Dialer: respclient.ProveSecret(dial, secret, "", "")})
	if err != nil {
		return err.Error()
	}
	defer c.Close()

	v, err := c.Do(t.Context(), resp.AppendCommandStrings(nil, strings.Fields(command)...))
	if err != nil {
		return err.Error()
	}

	return v.Text()
}

func wantStrangersDenied(t *testing.T, nodes ...distantNode) {
	t.Helper()

	for _, n := range nodes {
		if got := askWithSecret(t, n, "", "KEYS *"); !strings.Contains(got, "DENIED") {
			t.Errorf("a stranger gets %q at %s, want DENIED", got, n.Addr())
		}
	}
}

func TestEmbeddedNodesCrossProtectedModeAndStrangersDoNot(t *testing.T) {
	const secret = "the secret of both nodes"

	first := openDistant(t, Options{ClusterSecret: secret})
	second := openDistant(t, Options{ClusterSecret: secret, Seeds: []string{first.Addr()}})

	// Whichever node owns a key, one of the two calls goes to the other.
	for i := range 20 {
		key := fmt.Sprint("key:", i)
		if err := first.Set(t.Context(), key, []byte("v"), 0); err != nil {
			t.Fatal(err)
		}
		if got, err := second.Get(t.Context(), key); string(got) != "v" {
			t.Fatalf("%s is %q (%v) at the other node", key, got, err)
		}
	}

	wantStrangersDenied(t, first, second)
}

func TestLinkedClustersCrossProtectedModeAndStrangersDoNot(t *testing.T) {
	const linkSecret = "a secret for the link alone"

	cert, key := selfSigned(t) // a link to another machine needs TLS
	secrets := []string{"the secret of the east", "the secret of the west"}
	sides := []distantNode{
		openDistant(t, Options{ClusterSecret: secrets[0], LinkSecret: linkSecret, TLSCert: cert, TLSKey: key, TLSCA: cert}),
		openDistant(t, Options{ClusterSecret: secrets[1], LinkSecret: linkSecret, TLSCert: cert, TLSKey: key, TLSCA: cert}),
	}
	if err := sides[0].Set(t.Context(), "k", []byte("v"), 0); err != nil {
		t.Fatal(err)
	}

	for i, n := range sides {
		if got := askWithSecret(t, n, secrets[i], "RING LINK ADD twin none "+sides[1-i].Addr()); got != "OK" {
			t.Fatalf("the link is refused: %s", got)
		}
	}

	await := func(n distantNode, want error) {
		t.Helper()

		err := proc.Poll(t.Context(), 30*time.Second, func(ctx context.Context) error {
			if _, err := n.Get(ctx, "k"); !errors.Is(err, want) {
				return fmt.Errorf("a read ends with %v, want %v", err, want)
			}

			return nil
		})
		if err != nil {
			t.Fatalf("the link has not carried the change: %v; %+v", err, n.Stats().Links)
		}
	}

	await(sides[1], nil)
	if _, err := sides[1].Remove(t.Context(), "k"); err != nil {
		t.Fatal(err)
	}
	await(sides[0], ErrNotFound)

	wantStrangersDenied(t, sides...)
}
