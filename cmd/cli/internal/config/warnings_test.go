package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFilesAsPeopleWriteThem(t *testing.T) {
	const open = "addr: :7001\ncluster-secret: sixteen bytes or more\n"
	for text, says := range map[string]string{
		"\ufeffmax-memory: 512Mi\r\nweight: Auto\r\ngossip-tcp: true\r\nspared-collections: 2%\r\npolicy: LRU\r\nreplicas: 1\r\nafter-crash: fade\r\n": "",
		"max-memory: 60":                           "did you mean 60%",
		"replica-memory: 90":                       "choose 1 to 75",
		"max-memory: 64gb":                         "above the 8gb",
		"discovery-token: t":                       "no effect",
		"probe-interval: 50ms":                     "choose 100ms",
		"notify-keyspace-events: Q":                "notify-keyspace-events: ",
		"users: a on; a off":                       "users: ",
		open + "users: default on nopass ~* +@all": "set password",
		open + "users: alice on >secret":           "set password",
		"warm-dir: false":                          "write off",
		"advertise: a:x":                           "no valid port",
		"gossip-addr: a:1":                         "not ip:port",
		"tokens: 1\nzone:\u00a0a":                  "line 2 has a no-break space",
		"addr: [::1]:7001":                         "put it in quotes",
		"max-memory:1gb":                           "space after the colon",
		open:                                       "set password",
	} {
		file := filepath.Join(t.TempDir(), "ring.yaml")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := Load(Input{File: file, Memory: machine})
		var got string
		if err != nil {
			got = err.Error()
		} else {
			got = strings.Join(c.Warnings(), "\n")
		}
		if !strings.Contains(got, says) || says == "" && got != "" {
			t.Fatalf("%q: %q, want %q", text, got, says)
		}
		if says == "" {
			if o := c.Options; o.MaxMemory != 512<<20 || o.Weight != 0.5 || !o.GossipTCP || o.SparedCollections != 0.02 || o.Policy != "lru" {
				t.Errorf("%+v", o)
			}
			if err := c.Rewrite(map[string]string{"max-memory": "1gb"}); err != nil {
				t.Error(err)
			}
		}
	}
}
