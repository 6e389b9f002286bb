package compression_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
)

const memory = 16 << 20

// cluster begins as the node a, in virtual time.
type cluster struct {
	*clustertest.Sim
	t       *testing.T
	written int
}

func simulate(t *testing.T, test func(c *cluster)) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{Sim: clustertest.NewSim(t), t: t}
		defer c.Close()
		c.Change = func(o *node.Options) {
			o.MaxMemory = memory
			o.Compress = []string{"configured:*"}
			o.DataDir = filepath.Join(dir, o.Host)
			_ = os.MkdirAll(o.DataDir, 0o700)
		}

		c.Add("a")
		test(c)
	})
}

func order(i int) (value []byte) {
	r := rand.New(rand.NewPCG(uint64(i), 1))
	for line := range 12 {
		value = fmt.Appendf(value, `{"line":%d,"article":"%x","currency":"NZD","warehouse":"Auckland","gift_wrap":false},`, line, r.Uint64())
	}
	return value
}

func noise(i int) []byte {
	value := make([]byte, 1200)
	_, _ = rand.NewChaCha8([32]byte{byte(i), byte(i >> 8), byte(i >> 16)}).Read(value)
	return value
}

// store writes so many times the memory, with pauses for the background loop.
func (c *cluster) store(prefix string, value func(int) []byte, memories float64) {
	for range int(memories*memory) / len(value(0)) {
		c.written++
		if err := c.Get("a").Node.Set(c.t.Context(), fmt.Sprint(prefix, c.written), value(c.written), 0); err != nil {
			c.t.Fatal(err)
		}
		if c.written%200 == 0 {
			<-time.After(100 * time.Millisecond)
		}
	}
}

// meanEntries counts while it writes on, because each eviction of a segment takes about 1 % of the entries.
func (c *cluster) meanEntries(prefix string, value func(int) []byte) int64 {
	const counts = 50

	var sum int64
	for range counts {
		c.store(prefix, value, 0.003)
		sum += c.Do("a", "DBSIZE").Int
	}
	return sum / counts
}

func (c *cluster) expect(at, command, want string) {
	c.t.Helper()
	if got := c.Do(at, strings.Fields(command)...).Text(); !strings.Contains(got, want) {
		c.t.Fatalf("%s at %s: %q, want %q", command, at, got, want)
	}
}

func ask[T any](c *cluster, args ...string) (out T) {
	c.t.Helper()
	if err := controlapi.Read(c.Do("a", append([]string{"RING", "COMPRESSION"}, args...)...), &out); err != nil {
		c.t.Fatal(err)
	}
	return out
}

func TestTheAdvisedRuleGainsWhatWasPromised(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.store("order:", order, 1.1)
		before := float64(c.Do("a", "DBSIZE").Int)
		advice := ask[controlapi.Compression](c).Advice
		if len(advice) != 1 || advice[0].Keys != "order:*" || advice[0].Share < 0.8 || advice[0].Gain < 3 {
			c.t.Fatalf("the advice is %+v", advice)
		}

		c.expect("a", "RING COMPRESS SET order:*", "OK")
		c.store("order:", order, 1.2*advice[0].Gain)
		gain := float64(c.Do("a", "DBSIZE").Int) / before
		// In so small a node, the dictionary and the newest values take a noticeable share.
		if gain < 0.7*advice[0].Gain || gain > 1.1*advice[0].Gain {
			c.t.Errorf("the gain is %.2f, and %.2f was promised", gain, advice[0].Gain)
		}
		if state := ask[controlapi.Compression](c); state.SavedBytes < memory || len(state.Advice) > 0 {
			c.t.Errorf("under the rule: %+v", state)
		}
		if again := ask[controlapi.CompressTrial](c, "TRY", "order:*"); again.Gain() < 1 || again.Gain() > 1.4 {
			c.t.Errorf("a trial of compressed entries: %+v", again)
		}

		c.expect("a", "RING COMPRESS REMOVE order:*", "OK")
		c.expect("a", fmt.Sprint("GET order:", c.written-3000), string(order(c.written-3000)))
		if rules := ask[controlapi.Compression](c).Rules; len(rules) != 2 || rules[1].Origin != controlapi.CompressRemoved || rules[1].Entries == 0 {
			c.t.Errorf("after the removal: %+v", rules)
		}

		c.expect("a", "FLUSHALL", "OK")
		<-time.After(time.Second)
		c.expect("a", "INFO compress", "ringcache_compress_dictionaries:0")
	})
}

func TestIncompressibleValuesGetNoAdviceAndCostNoEntries(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.store("blob:", noise, 1.5)
		before := c.meanEntries("blob:", noise)
		if state := ask[controlapi.Compression](c); !state.Full || len(state.Advice) > 0 {
			c.t.Errorf("the state is %+v", state)
		}
		if trial := ask[controlapi.CompressTrial](c, "TRY", "*"); trial.Sampled == 0 || trial.Gain() != 1 {
			c.t.Errorf("the trial is %+v", trial)
		}

		c.expect("a", "RING COMPRESS SET *", "OK")
		c.store("blob:", noise, 1)
		c.expect("a", "INFO compress", "ringcache_compress_dictionary_bytes:0")
		if after := c.meanEntries("blob:", noise); after < before-before/100 {
			c.t.Errorf("%d entries are left of %d", after, before)
		}
	})
}

func TestAJoinerCompressesWhatArrives(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.expect("a", "RING COMPRESS SET order:*", "OK")
		c.store("order:", order, 3)
		before := c.Do("a", "DBSIZE").Int

		c.Add("b", "a")
		<-time.After(2 * time.Minute)

		// Its half would not fit uncompressed.
		joiner := c.Do("b", "DBSIZE").Int
		if after := c.Do("a", "DBSIZE").Int + joiner; after != before || joiner*int64(len(order(0))) < memory {
			c.t.Errorf("%d keys are left of %d, and the joiner has %d", after, before, joiner)
		}
	})
}

func TestRulesAreSharedSavedAndBounded(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.Add("b", "a")
		c.Settled(0, 1, 2, 3)
		for i := range controlapi.MaxCompressRules {
			c.expect("b", fmt.Sprintf("RING COMPRESS SET p%d:*", i), "OK")
		}

		c.expect("a", "RING COMPRESS SET p1:*", "OK")
		c.expect("a", "RING COMPRESS SET more:*", "32 rules, the limit")
		c.expect("a", "RING COMPRESS REMOVE p1", "no rule was set for exactly p1")
		c.expect("a", "RING COMPRESS REMOVE configured:*", "comes from the setting")
		c.expect("a", "RING COMPRESS TRY *", "syntax error")
		c.expect("a", "RING COMPRESS REMOVE p1:*", "OK")
		c.expect("b", "INFO compress", "ringcache_compress_rules:32")

		c.Kill("a")
		c.Kill("b")
		c.Add("b")
		c.expect("b", "INFO compress", "ringcache_compress_rules:32")
	})
}
