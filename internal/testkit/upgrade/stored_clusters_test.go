package upgrade

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The archive of a cluster has the data directories of three full nodes with the profile, and contentFile.

const (
	contentFile = "content.json"
	rowBytes    = 2000

	// The nodes are full with fullMemory. With ampleMemory they evict nothing while their replicas refill.
	fullMemory  = "16mb"
	ampleMemory = "128mb"
)

// stoppedCluster is a kind of archive.
type stoppedCluster struct {
	kind, placement string
	oneByOne        bool // by SIGTERM, and sessions change before each stop

	// leastRows is how many of its rows must be served; 0 is all.
	leastRows int
}

var stoppedClusters = []stoppedCluster{
	{kind: "sharded-together", placement: "ring"},
	{kind: "unsharded-together", placement: "unsharded"},
	{kind: "unsharded-one-by-one", placement: "unsharded", oneByOne: true},

	// A known weakness, which 0.3.0 has too: the timing of the starts decides whether the rows survive that only
	// the first two nodes have saved. From its own files, 0.3.0 serves 5,938 to 14,326 rows.
	{kind: "sharded-one-by-one", placement: "ring", oneByOne: true, leastRows: 5938},
}

// content is what the cluster of an archive must serve.
type content struct {
	Sessions map[string][]byte // nil for one that has ended
	Rows     []int             // those that the release itself serves from these files
}

func rowKey(i int) string   { return fmt.Sprint("row:", i) }
func rowValue(i int) []byte { return fmt.Appendf(nil, "%0*d", rowBytes, i) }

// start runs the nodes of the directories in dir, and waits until they have verified their files.
func (c stoppedCluster) start(t *testing.T, binary, dir, memory string) *stored {
	s := &stored{t: t, want: map[string][]byte{}}
	for i := range s.nodes {
		s.addrs[i] = freeAddr(t)
	}

	// The files name ports that other tests may have by now. The cluster's name keeps their nodes out.
	for i := range s.nodes {
		s.nodes[i] = serve(t, binary, s.addrs[i], "--data-dir", filepath.Join(dir, fmt.Sprint("node", i)), "--seeds", strings.Join(s.addrs[:], ","),
			"--cluster-name", c.kind, "--cluster-secret", clusterSecret, "--profile", "production", "--placement", c.placement,
			"--max-memory", memory, "--join-steps", "1", "--loops", "1")
	}
	cluster(t, current, s.addrs[0], "wait", "--healthy", "--verified", "--nodes", "3", "--timeout", limit.String())

	return s
}

// visitSessions changes every n-th session, and ends a fifth of those.
func (s *stored) visitSessions(asked, n int) {
	c := connect(s.t, s.addrs[asked])
	defer c.Close()

	for i := 0; i < 600; i += n {
		key := fmt.Sprint("sess:", i)
		s.want[key] = fmt.Appendf(nil, "session %d as of visit %d", i, n)
		must(s.t, c.Set(s.t.Context(), key, s.want[key], 0))

		if i/n%5 == 4 {
			s.want[key] = nil
			_, err := c.Remove(s.t.Context(), key)
			must(s.t, err)
		}
	}
}

// fillWithRows writes until each node has had to evict, and returns how many rows that took.
func (s *stored) fillWithRows() int {
	const rows = 40_000 // 80 MB

	c := connect(s.t, s.addrs[0])
	defer c.Close()

	for first := 0; first < rows; first += 500 {
		batch := map[string][]byte{}
		for i := first; i < first+500; i++ {
			batch[rowKey(i)] = rowValue(i)
		}
		must(s.t, c.SetMany(s.t.Context(), batch, 0))
	}

	return rows
}

func recordClusters(t *testing.T, r release) {
	for _, c := range stoppedClusters {
		t.Run(c.kind, func(t *testing.T) {
			r.archive(t, c.kind, func(dir string) { c.record(t, r.binary, dir) })
		})
	}
}

func (c stoppedCluster) record(t *testing.T, binary, dir string) {
	s := c.start(t, binary, dir, fullMemory)
	s.visitSessions(0, 1)
	rows := s.fillWithRows()
	s.visitSessions(0, 2)
	cluster(t, current, s.addrs[0], "wait", "--replicated", "--nodes", "3", "--timeout", limit.String())

	if c.oneByOne {
		for i, node := range s.nodes {
			s.visitSessions(i, 3+4*i)
			must(t, node.Term(t.Context(), limit))
		}
	} else {
		cluster(t, binary, s.addrs[0], "stop", "--keep")
		for i := range s.nodes {
			s.exited(i)
		}
	}

	// Which rows are left is up to eviction, so the release is asked, with a copy of its files.
	control := t.TempDir()
	must(t, os.CopyFS(control, os.DirFS(dir)))
	reader := connect(t, c.start(t, binary, control, ampleMemory).addrs[0])
	holds(t, reader, s.want)

	kept := content{Sessions: s.want}
	for i := range rows {
		if value, _ := reader.Get(t.Context(), rowKey(i)); slices.Equal(value, rowValue(i)) {
			kept.Rows = append(kept.Rows, i)
		}
	}
	if (len(kept.Rows) < 1000) || (len(kept.Rows) == rows) {
		t.Fatalf("the cluster has kept %d of %d rows; want it full", len(kept.Rows), rows)
	}

	text, err := json.Marshal(kept)
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, contentFile), text, 0o600))
}

func TestStoppedClustersOpenWhole(t *testing.T) {
	t.Parallel() // most of it is waiting

	for _, c := range stoppedClusters {
		for _, memory := range []string{fullMemory, ampleMemory} {
			t.Run(memory, func(t *testing.T) {
				eachArchive(t, c.kind, func(t *testing.T, dir string) { c.check(t, dir, memory) })
			})
		}
	}
}

func (c stoppedCluster) check(t *testing.T, dir, memory string) {
	var kept content
	must(t, json.Unmarshal([]byte(readText(t, dir, contentFile)), &kept))

	reader := connect(t, c.start(t, current, dir, memory).addrs[0])
	holds(t, reader, kept.Sessions)

	var keys []string
	for _, i := range kept.Rows {
		keys = append(keys, rowKey(i))
	}
	values, err := reader.MGet(t.Context(), keys...)
	must(t, err)

	served := 0
	for at, value := range values {
		if value == nil {
			continue
		}

		served++
		if !slices.Equal(value, rowValue(kept.Rows[at])) {
			t.Fatalf("%s has another value than was stored: %.40q", keys[at], value)
		}
	}

	if want := cmp.Or(c.leastRows, len(keys)); (memory == ampleMemory) && (served < want) {
		t.Errorf("%d of %d rows are served, want %d", served, len(keys), want)
	}
}
