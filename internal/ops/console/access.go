package console

import "github.com/ringcache/ringcache/internal/ops/diagnose"

// access is what a page needs to offer commands that work when they are pasted.
type access struct {
	Addr string `json:"addr"`
	// Flags has, by the beginning of a command, what it needs beside an address.
	Flags map[string]string `json:"flags"`
	// What a command cannot carry, and the page therefore mentions.
	Password    bool `json:"password"`
	Certificate bool `json:"certificate"`
	Authority   bool `json:"authority"`
}

// flags are those with which a command reaches any member as that user.
func (c *Console) flags(user string) (flags []diagnose.Flag) {
	if user != defaultUser {
		flags = append(flags, diagnose.Flag{Name: "user", Value: user})
	}
	if c.o.TLS {
		flags = append(flags, diagnose.Flag{Name: "tls"})
	}
	if c.o.CA != "" {
		flags = append(flags, diagnose.Flag{Name: "tls-ca", Value: c.o.CA})
	}
	return flags
}

func (c *Console) accessOf(user string) *access {
	a := diagnose.Access{Flags: c.flags(user)}
	flags := map[string]string{}
	for _, kind := range []string{"ringcache", diagnose.Proxy, diagnose.RedisCLI} {
		flags[kind] = a.Missing(kind)
	}
	return &access{Addr: diagnose.ShellWord(c.o.Addr), Flags: flags,
		Password: user != defaultUser || !c.node.Open(), Certificate: c.o.ClientCerts, Authority: c.o.CA != ""}
}

// connection returns the words with which a command reaches this node as that user.
func (c *Console) connection(user string) []string {
	words := []string{"--addr", c.o.Addr}
	for _, f := range c.flags(user) {
		words = append(words, "--"+f.Name)
		if f.Value != "" {
			words = append(words, f.Value)
		}
	}
	return words
}
