package controlclient

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// refusing is a client of a member that refuses each order with the next reason, and repeats the last.
func refusing(reasons ...string) *Client {
	dial := func(context.Context, string) (net.Conn, error) {
		reason := reasons[0]
		if len(reasons) > 1 {
			reasons = reasons[1:]
		}

		near, far := net.Pipe()
		asked := make(chan string)
		go serveSilently(far, asked) // ends when near is closed
		go func() {                  // ends with the order
			<-asked
			_, _ = io.WriteString(far, "-ERR "+reason+"\r\n")
		}()

		return near, nil
	}

	return &Client{o: respclient.Options{Dialer: dial}}
}

func TestAPassingObstacleEndedTheRestarts(t *testing.T) {
	const obstacle = "b:7001 does not answer" + controlapi.RestartLater

	for want, reasons := range map[string][]string{
		"the binary is missing": {obstacle, obstacle, "the binary is missing", "asked once too often"},
		"does not answer":       {obstacle},
	} {
		synctest.Test(t, func(t *testing.T) {
			_, err := refusing(reasons...).Restart(t.Context(), "a:7001", false, time.Second)
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		})
	}
}
