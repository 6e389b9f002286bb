package servers

import (
	"context"
	"flag"
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// Kind is which flags and protocol a program has.
type Kind int

// The kinds of program.
const (
	Ring  Kind = iota
	Redis      // or Valkey
	Memcached
)

// Product is a program that is measured.
type Product struct {
	Name   string // in tables
	Binary string
	Kind   Kind
}

// command starts a server without persistence.
func (p Product) command(addr string, o Options) []string {
	port := portOf(addr)
	mib := strconv.Itoa(o.MemoryMiB)
	cert := filepath.Join(o.TLS, "cert.pem")
	key := filepath.Join(o.TLS, "key.pem")

	words := []string{p.Binary}
	add := func(applies bool, more ...string) {
		if applies {
			words = append(words, more...)
		}
	}

	switch p.Kind {
	case Ring:
		add(true, "serve", "--addr", addr, "--warm-dir", "off") // as Redis's save "" below
		add(o.Single, "--single")
		add(o.MemoryMiB > 0, "--max-memory", mib+"mb")
		add(o.TLS != "", "--tls-cert", cert, "--tls-key", key)
	case Redis:
		add(true, "--bind", "127.0.0.1", "--port", port, "--save", "")
		add(o.MemoryMiB > 0, "--maxmemory", mib+"mb")
		add(o.TLS != "", "--port", "0", "--tls-port", port, "--tls-auth-clients", "no", "--tls-cert-file", cert, "--tls-key-file", key)
	case Memcached:
		add(true, "-l", "127.0.0.1", "-p", port, "-U", "0", "-u", "root") // it ignores -u unless it runs as root
		add(o.MemoryMiB > 0, "-m", mib)
	}

	return append(words, o.Flags...)
}

var versionLine = regexp.MustCompile(`^(Valkey|Redis|memcached) (?:server v=)?(\S+)`)

// Peer asks another cache for its name and version. A redis-server may well be Valkey.
func Peer(binary string) (Product, error) {
	text, err := proc.Output(context.Background(), binary, "--version")
	if err != nil {
		return Product{}, fmt.Errorf("%s --version: %w", binary, err)
	}

	found := versionLine.FindStringSubmatch(string(text))
	if found == nil {
		return Product{}, fmt.Errorf("%s is none of Valkey, Redis and memcached; its version is %.60q", binary, text)
	}

	peer := Product{Name: found[1] + " " + found[2], Binary: binary, Kind: Redis}
	if found[1] == "memcached" {
		peer.Kind = Memcached
	}

	return peer, nil
}

// OwnFlag defines -ringcache.
func OwnFlag(f *flag.FlagSet, own *Product) {
	own.Name = "ring-cache"
	f.StringVar(&own.Binary, "ringcache", "../bin/ringcache", "the program to measure")
}

// BeforeFlag defines -before.
func BeforeFlag(f *flag.FlagSet, builds *[]Product) {
	f.Func("before", "another build of ring-cache, to be compared too; may be repeated", func(path string) error {
		*builds = append(*builds, Product{Name: filepath.Base(path), Binary: path})
		return nil
	})
}

// PeerFlag defines -peer.
func PeerFlag(f *flag.FlagSet, peers *[]Product) {
	f.Func("peer", "a server to compare with, such as valkey-server; may be repeated", func(path string) error {
		peer, err := Peer(path)
		*peers = append(*peers, peer)
		return err
	})
}
