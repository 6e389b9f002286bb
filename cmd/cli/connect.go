package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/internal/lib/textfile"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/ops/controlclient"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

const defaultNodeAddr = "127.0.0.1:7001"

// accessFlags say who connects, and whether by TLS.
type accessFlags struct {
	user, password                  string
	tls, insecure                   bool
	tlsCA, tlsCert, tlsKey, tlsName string
	socket                          string // the path behind socketAddr
	clusterSecret                   string // never a flag
}

func (f *accessFlags) add(flags *pflag.FlagSet) {
	flags.StringVar(&f.user, "user", "", "user name for AUTH")
	flags.Var((*passwordFlag)(&f.password), "password", "password for AUTH")
	flags.BoolVar(&f.tls, "tls", false, "connect with TLS")
	flags.StringVar(&f.tlsCA, "tls-ca", "", "CA file to verify the server with; the system's CAs if not given")
	flags.StringVar(&f.tlsCert, "tls-cert", "", "certificate of this client, with --tls-key")
	flags.StringVar(&f.tlsKey, "tls-key", "", "key of that certificate")
	flags.StringVar(&f.tlsName, "tls-name", "", "name to expect in the server's certificate; the host if not given")
	flags.BoolVar(&f.insecure, "insecure", false, "do not verify the server's certificate")
}

// addInherited adds the flags and --config. Before the command runs, the environment and the file
// fill in what no flag has given; the addresses go to addrs, unless that is nil.
func (f *accessFlags) addInherited(cmd *cobra.Command, addrs *[]string) {
	flags := cmd.Flags()
	f.add(flags)
	file := flags.String("config", "", "a node's YAML file or redis.conf, for its address, password and TLS (or "+config.ClientPrefix+"CONFIG)")
	setSubject(flags, connecting, "config", "user", "password", "tls", "tls-ca", "tls-cert", "tls-key", "tls-name", "insecure")
	if flags.Lookup("addr") != nil {
		setSubject(flags, connecting, "addr")
	}
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		path := cmp.Or(*file, config.ClientValue("CONFIG"))
		a, err := config.LoadAccess(path, os.Environ())
		if err != nil && *file != "" {
			return err
		}
		if err != nil { // the file of a service may be closed to an operator who does not need it
			fmt.Fprintln(cmd.ErrOrStderr(), "warning:", err)
			path = ""
		}
		if addrs != nil && len(a.Addrs) > 0 && !flags.Changed("addr") {
			*addrs = a.Addrs
		}
		if addrs != nil {
			if err := f.useURL(addrs, &a, cmd); err != nil {
				return usage(err)
			}
		}
		f.inherit(a, flags.Changed)
		access := f.suggested(cmd, path, addrs)
		cmd.SetOut(textOnly{unfiltered(cmd.OutOrStdout()), &access})
		cmd.SetErr(textOnly{unfiltered(cmd.ErrOrStderr()), &access})
		return nil
	}
}

// inherit takes from a what no flag has given.
func (f *accessFlags) inherit(a config.Access, given func(flag string) bool) {
	f.clusterSecret = a.ClusterSecret
	if !given("user") {
		f.user = a.User
	}
	if !given("password") && (!a.NodePassword || cmp.Or(f.user, "default") == "default") {
		f.password = a.Password
	}
	if !given("tls") {
		f.tls = a.TLS || slices.ContainsFunc([]string{"tls-ca", "tls-cert", "tls-key", "tls-name", "insecure"}, given)
	}
	if !f.tls {
		return
	}
	if !given("tls-ca") && !f.insecure {
		f.tlsCA = a.TLSCA
	}
	if !given("tls-name") && !f.insecure {
		f.tlsName = a.TLSName
	}
	if !given("tls-cert") && !given("tls-key") {
		f.tlsCert, f.tlsKey = a.TLSCert, a.TLSKey
	}
}

// passwordFlag reads a password as a node does, and never shows it.
type passwordFlag string

func (*passwordFlag) String() string { return "" }
func (*passwordFlag) Type() string   { return "string" }

func (p *passwordFlag) Set(text string) error {
	*p = passwordFlag(setting.Password(text))
	return nil
}

// dialer opens connections; nil is plain TCP.
func (f *accessFlags) dialer() (func(ctx context.Context, addr string) (net.Conn, error), error) {
	dial, err := f.transport()
	if err != nil {
		return nil, err
	}

	return respclient.ProveSecret(dial, f.clusterSecret, f.user, f.password), nil
}

// transport is dialer without the proof of the cluster secret.
func (f *accessFlags) transport() (func(ctx context.Context, addr string) (net.Conn, error), error) {
	if f.socket != "" {
		return f.dialSocket, nil
	}
	if !f.tls {
		if f.tlsCA != "" || f.tlsCert != "" || f.tlsKey != "" || f.tlsName != "" || f.insecure {
			return nil, errors.New("--tls-ca, --tls-cert, --tls-key, --tls-name and --insecure need --tls")
		}
		return nil, nil
	}
	if f.insecure && (f.tlsCA != "" || f.tlsName != "") {
		return nil, errors.New("--insecure checks no certificate: leave --tls-ca and --tls-name out, or --insecure")
	}
	conf := &tls.Config{ServerName: f.tlsName, MinVersion: tls.VersionTLS12, InsecureSkipVerify: f.insecure}
	if f.tlsCA != "" {
		pem, err := textfile.Read(f.tlsCA)
		if err != nil {
			return nil, err
		}
		conf.RootCAs = x509.NewCertPool()
		if !conf.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("--tls-ca %s: holds no certificate", f.tlsCA)
		}
	}
	if f.tlsCert != "" || f.tlsKey != "" {
		cert, certErr := textfile.Read(f.tlsCert)
		key, keyErr := textfile.Read(f.tlsKey)
		own, err := tls.X509KeyPair(cert, key)
		if err = cmp.Or(certErr, keyErr, err); err != nil {
			return nil, fmt.Errorf("--tls-cert, --tls-key: %w", err)
		}
		conf.Certificates = []tls.Certificate{own}
	}
	d := &tls.Dialer{Config: conf}
	return func(ctx context.Context, addr string) (net.Conn, error) { return d.DialContext(ctx, "tcp", addr) }, nil
}

// checkAddrs refuses what is not host:port.
func checkAddrs(addrs []string) error {
	if all := strings.Join(addrs, ","); strings.ContainsAny(all, "@?=") {
		return fmt.Errorf("address %q: must be only host:port; a user and password have their own flags", setting.ShownAddress(all))
	}
	for _, addr := range addrs {
		if _, _, err := net.SplitHostPort(addr); err != nil {
			return fmt.Errorf("address %q: must be host:port: %w", addr, err)
		}
	}
	return nil
}

// operator completes a command that talks to a running cluster: it adds the flags for
// connecting, and calls run with a client.
func operator(cmd *cobra.Command, run func(c *controlclient.Client, args []string) error) *cobra.Command {
	addrs := cmd.Flags().StringSlice("addr", []string{defaultNodeAddr}, "addresses of members, of which the first that answers is used; or one redis://, rediss:// or unix:// URL")
	var access accessFlags
	access.addInherited(cmd, addrs)
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		dial, err := access.dialer()
		if err = cmp.Or(checkAddrs(*addrs), err); err != nil {
			return usage(err)
		}
		if access.user != "" && access.password == "" {
			return usage(fmt.Errorf("user %q without a password: set RINGCLI_PASSWORD, or give --password", access.user))
		}
		c, err := controlclient.NewClient(respclient.Options{Dialer: dial, Username: access.user, Password: access.password, ClientName: "ringcache-cli"}, *addrs...)
		if err != nil {
			return usage(err)
		}
		defer c.Close()
		if err := run(c, args); err != nil {
			return plain(adviseAddress(err, cmd, *addrs))
		}
		return nil
	}
	return cmd
}

// adviseAddress explains a refusal at the default address. A node of a cluster seldom listens on loopback.
func adviseAddress(err error, cmd *cobra.Command, addrs []string) error {
	isDefault := !cmd.Flags().Changed("addr") && slices.Equal(addrs, []string{defaultNodeAddr})
	if !isDefault || !strings.Contains(err.Error(), defaultNodeAddr) || !strings.Contains(err.Error(), "refused") {
		return err
	}

	return fmt.Errorf("%w\n  if the node listens elsewhere, give --addr HOST:PORT, or its file with --config, such as /etc/ringcache/ringcache.yaml", err)
}

// plain rewords a node's error reply, or an interruption, for the user.
func plain(err error) error {
	if replycode.UnknownCommand(err.Error()) {
		return errors.New("the server does not know the command RING: it is no ring-cache node")
	}
	if replycode.UnknownSubcommand(err.Error()) {
		return errors.New("this node runs an earlier release, which lacks the command; give a newer one with --addr")
	}
	if strings.Contains(err.Error(), "NOAUTH") {
		return errors.New("the node needs a password (NOAUTH): set RINGCLI_PASSWORD, or give --password")
	}
	if strings.Contains(err.Error(), "DENIED ring-cache") {
		return errors.New("the node has no password, and refuses other machines (DENIED, protected mode): " +
			"run this on its machine, or set RINGCACHE_CLUSTER_SECRET to the cluster's secret")
	}
	if strings.Contains(err.Error(), "certificate signed by unknown authority") && !strings.Contains(err.Error(), "--from") {
		return fmt.Errorf("%w; name a private authority's certificate with --tls-ca or RINGCLI_TLS_CA", err)
	}
	if text, ok := strings.CutPrefix(err.Error(), "ERR "); ok {
		return errors.New(text)
	}
	if text, ok := strings.CutPrefix(err.Error(), context.Canceled.Error()); ok && errors.Is(err, context.Canceled) {
		return errors.New("interrupted" + text)
	}
	return err
}
