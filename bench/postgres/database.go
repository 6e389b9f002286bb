//go:build unix

package main

import (
	"context"
	"database/sql"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib" // the driver "pgx"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// setupLimit bounds every wait that is not being measured.
const setupLimit = time.Minute

// installedPostgres returns the directory of the server's programs, or "".
func installedPostgres() string {
	if found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb"); len(found) > 0 {
		return filepath.Dir(found[len(found)-1])
	}
	if path, err := exec.LookPath("initdb"); err == nil {
		return filepath.Dir(path)
	}
	return ""
}

// database is a PostgreSQL server with a directory and a port of its own.
type database struct {
	bin, dir, addr string
	group          proc.Group
	server         *proc.Process // nil while it is stopped
}

func newDatabase(bin string) (*database, error) {
	addr, err := proc.FreeAddr("127.0.0.1")
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "ringcache-postgres")
	if err != nil {
		return nil, err
	}
	d := &database{bin: bin, dir: dir, addr: addr}
	if os.Geteuid() != 0 {
		return d, nil
	}
	nobody, err := user.Lookup("nobody")
	if err == nil {
		uid, _ := strconv.Atoi(nobody.Uid)
		err = os.Chown(dir, uid, -1)
	}
	if err != nil {
		d.close()
	}
	return d, err
}

// command returns a command line for one of PostgreSQL's programs, which refuse to run as root.
func (d *database) command(program string, args ...string) []string {
	line := append([]string{filepath.Join(d.bin, program), "-D", d.dir}, args...)
	if os.Geteuid() == 0 {
		return append([]string{"setpriv", "--reuid=nobody", "--regid=65534", "--clear-groups", "--pdeathsig=QUIT"}, line...)
	}
	return line
}

func (d *database) prepare(ctx context.Context, program string, args ...string) error {
	line := d.command(program, args...)
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Dir = "/"
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", program, err, out)
	}
	return d.start(ctx)
}

func (d *database) url() string { return "postgres://bench@" + d.addr + "/postgres?sslmode=disable" }

func (d *database) exec(ctx context.Context, statement string) error {
	db, err := sql.Open("pgx", d.url())
	if err != nil {
		return err
	}
	defer db.Close()
	_, err = db.ExecContext(ctx, statement)
	return err
}

// create makes a new primary with the table.
func (d *database) create(ctx context.Context) error {
	if err := d.prepare(ctx, "initdb", "-U", "bench", "--auth=trust", "--no-sync"); err != nil {
		return err
	}
	return d.exec(ctx, fmt.Sprintf("CREATE TABLE users (id bigint PRIMARY KEY, name text, version bigint); "+
		"INSERT INTO users SELECT i, repeat('x', 100), 0 FROM generate_series(0, %d) i", rows-1))
}

func (d *database) start(ctx context.Context) (err error) {
	host, port, _ := net.SplitHostPort(d.addr)
	line := d.command("postgres", "-h", host, "-p", port, "-k", "", "-F")
	if d.server, err = d.group.Start(ctx, proc.Spec{Binary: line[0], Args: line[1:], Addr: d.addr, Dir: "/"}); err != nil {
		return err
	}
	return proc.Poll(ctx, setupLimit, func(ctx context.Context) error { return d.exec(ctx, "SELECT 1") })
}

// stop is PostgreSQL's fast shutdown.
func (d *database) stop(ctx context.Context) error {
	server := d.server
	d.server = nil
	server.Signal(syscall.SIGINT)
	return server.Wait(ctx)
}

func (d *database) close() {
	ctx, cancel := context.WithTimeout(context.Background(), setupLimit)
	defer cancel()
	if d.server != nil {
		_ = d.stop(ctx) // or else it is killed
	}
	d.group.Close()
	os.RemoveAll(d.dir)
}
