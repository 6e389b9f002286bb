package respclient

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// maxProofReply bounds, in bytes, an answer during the proof.
const maxProofReply = 16 << 10

// errProofRefused says that a server has no use for the proof, or has another secret.
var errProofRefused = errors.New("the proof of the cluster secret was refused")

// ProveSecret returns a Dialer whose connections have proved the cluster secret, so that nodes in protected mode
// admit them as clients. A proxy and an operator's commands use it. dial opens the connections; nil is plain TCP.
//
// Only the client proves anything. While the secret is being changed, nodes accept two and prove one, so a client
// that checked their proof would have to be restarted together with them.
//
// The secret may be meant for another cluster, and the server may be a Redis. So a refusal leads to an ordinary
// connection, and it is the server that decides about that.
//
// Only nodes without a password ask for the proof. Those accept any password that comes with a user's name, and none
// that comes alone. For such a login, and without a secret, the result is dial itself.
func ProveSecret(dial Dialer, secret, username, password string) Dialer {
	if (secret == "") || ((password != "") && (username == "")) {
		return dial
	}

	if dial == nil {
		dial = func(ctx context.Context, addr string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", addr)
		}
	}

	return func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := dial(ctx, addr)
		if (err != nil) || !leavesMachine(conn) {
			return conn, err
		}

		interrupt := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
		err = proveAsClient(conn, secret)
		if !interrupt() {
			err = fmt.Errorf("handshake: %w", ctx.Err())
		}
		if err == nil {
			return conn, nil
		}

		_ = conn.Close() // it has failed already
		if errors.Is(err, errProofRefused) || isCutShort(err) {
			return dial(ctx, addr)
		}

		return nil, err
	}
}

func leavesMachine(conn net.Conn) bool {
	remote, isTCP := conn.RemoteAddr().(*net.TCPAddr)

	return isTCP && !remote.IP.IsLoopback()
}

// proveAsClient is the handshake of peers, in the realm of clients.
func proveAsClient(conn net.Conn, secret string) error {
	replies := newReader(conn, maxProofReply)
	ask := func(args ...string) (resp.Value, error) {
		if _, err := conn.Write(resp.AppendCommandStrings(nil, args...)); err != nil {
			return resp.Value{}, err
		}

		v, err := replies.next()
		switch {
		case (err != nil) || (v.Kind != resp.Error):
			return v, err
		case strings.HasPrefix(v.Text(), "LOADING"): // an ordinary connection would get a misleading DENIED
			return v, refusal(v.Text())
		}

		return v, errProofRefused
	}

	t := transcript{cluster: command.ClientRealm, nonceD: newNonce()}
	hello, err := ask("RC.HELLO", strconv.Itoa(outsideProtocol), t.cluster, t.dialler.String(), hex.EncodeToString(t.nonceD[:]))
	if err != nil {
		return err
	}
	if (len(hello.Elems) < 5) || !decodeHex(t.nonceA[:], hello.Elems[3].Str) {
		return errProofRefused
	}

	t.acceptor, err = topology.ParseNodeID(hello.Elems[2].Text())
	if err != nil {
		return errProofRefused
	}

	proof, err := t.proof(secret, roleDialler)
	if err != nil {
		return err
	}

	_, err = ask("RC.AUTH", hex.EncodeToString(proof))

	return err
}
