package config

import (
	"net"
	"strings"

	"github.com/ringcache/ringcache/internal/transport/certs"
)

// CertificateWarnings says if the certificate lacks the node's address. It is no part of Warnings, since a
// node that starts knows that address, and warns by itself.
func (c *Config) CertificateWarnings() []string {
	// Nobody is sent to the address of a single node or a proxy.
	if c.Options.TLSCert == "" || c.Options.Single || c.Proxy.Alone {
		return nil
	}

	if text := certs.CheckAddress(c.Options.TLSCert, c.advertisable()); text != "" {
		return []string{text}
	}

	return nil
}

// advertisable returns the host that the node would advertise, or all that it could choose from on this machine.
func (c *Config) advertisable() []string {
	addr := c.Options.Addr
	if c.Options.Advertise != "" {
		addr = c.Options.Advertise
	}

	host, _, err := net.SplitHostPort(addr)
	if err != nil { // advertise needs no port
		host = strings.Trim(addr, "[]")
	}
	if host != "" && !net.ParseIP(host).IsUnspecified() {
		return []string{host}
	}

	var hosts []string
	own, _ := net.InterfaceAddrs() // without them there is nothing to warn of
	for _, a := range own {
		if network, ok := a.(*net.IPNet); ok && network.IP.IsGlobalUnicast() {
			hosts = append(hosts, network.IP.String())
		}
	}

	return hosts
}
