//go:build integration

package proxy

import (
	"strings"
	"testing"
)

func TestRefusedSelectLetsCommandsHitDatabase0(t *testing.T) {
	t.Parallel()
	const refused = "-ERR this connection asked for another database..."
	options := Options{}
	options.Server.Users = []string{"app on >pw ~* +@all -select"}
	p := startProxy(t, options, startRedis(t))
	c := dial(t, p.Addr())
	c.want("SET k 0; SELECT 16; SET k 1; FLUSHDB; HSET h f v; PING; PUBLISH ch m", "OK; -ERR DB index...; "+strings.Repeat(refused+"; ", 3)+"PONG; 0")
	c.want("MULTI; SELECT 0; DEL k; EXEC; SELECT 0; GET k", "OK; QUEUED; "+refused+"; -EXECABORT...; OK; 0")
	c.want("MULTI; SELECT 1; EXEC; DEL k; RESET; GET k", "OK; -ERR...; -EXECABORT...; "+refused+"; RESET; 0")
	dialAs(t, p.Addr(), "app", "pw").want("SELECT 1; DEL k", "-NOPERM...; "+refused)
}
