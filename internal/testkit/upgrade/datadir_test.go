package upgrade

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// deadline is that of the key "expires": the year 2100, in Unix milliseconds.
const deadline = 4102444800000

// entries are the content of every recorded data directory.
func entries() map[string][]byte {
	all := map[string][]byte{"empty": {}, "counter": []byte("42"), "expires": []byte("later"), "removed": nil,
		"\x00\xff\r\n": {0, 255, '\r', '\n'}, "large": bytes.Repeat([]byte("0123456789"), 20_000)}
	for i := range 500 {
		all[fmt.Sprint("key:", i)] = bytes.Repeat(fmt.Append(nil, i), 1+i%50)
	}
	return all
}

// fillDataDir gives a node what every recorded data directory has.
func fillDataDir(t *testing.T, binary, addr string) {
	cluster(t, binary, addr, "pin", "100-199", addr)
	cluster(t, binary, addr, "group", "tenants", addr, "name") // slot 5798
	cluster(t, binary, addr, "weight", addr, "2.5")
	c := connect(t, addr)
	must(t, c.SetMany(t.Context(), entries(), 0))
	for _, command := range [][]any{{"DEL", "removed"}, {"PEXPIREAT", "expires", int64(deadline)}} {
		_, err := c.Do(t.Context(), command...)
		must(t, err)
	}
}

func TestOldDataDirectoryOpensWhole(t *testing.T) {
	// They were written with 16mb; under another limit the warm file is converted.
	for _, tc := range [][2]string{{"cf9d9d1", "16mb"}, {"962709e", "16mb"}, {"cf9d9d1", "256mb"}, {"962709e", "4mb"}} {
		commit, memory := tc[0], tc[1]
		t.Run(commit+"/"+memory, func(t *testing.T) {
			addr, dir := freeAddr(t), unzip(t, storedDir+"/datadir-"+commit+".zip")
			id := readText(t, dir, "node.id")
			serve(t, current, addr, "--data-dir", dir, "--max-memory", memory)
			cluster(t, current, addr, "wait")
			checkDataDir(t, addr, id)
		})
	}
}

// checkDataDir checks that the node at addr has the given ID and what fillDataDir gave it.
func checkDataDir(t *testing.T, addr, id string) {
	c := connect(t, addr)
	holds(t, c, entries())
	reply, err := c.Do(t.Context(), "PEXPIRETIME", "expires")
	must(t, err)
	if at, _ := reply.Int(); at != deadline {
		t.Errorf("the deadline is %d", at)
	}
	var nodes []struct {
		ID     string
		Weight float64
	}
	must(t, json.Unmarshal([]byte(cluster(t, current, addr, "nodes", "-o", "json")), &nodes))
	if len(nodes) != 1 || nodes[0].ID != strings.TrimSpace(id) || nodes[0].Weight != 2.5 {
		t.Errorf("%+v, want ID %s and weight 2.5", nodes, id)
	}
	pins := cluster(t, current, addr, "pins")
	for _, want := range []string{"\n100 ", "\n199 ", "\n5798 ", "tenants"} {
		if !strings.Contains(pins, want) || strings.Count(pins, "\n") != 1+101 {
			t.Errorf("want 101 pins, %q among them:\n%s", want, pins)
		}
	}
}
