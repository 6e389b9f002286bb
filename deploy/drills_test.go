package deploy

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

const (
	binary  = "../bin/ringcache"
	speedup = 30 // divides every duration in the rules

	unsharded = "--placement unsharded --replicas 2"
)

// drills cause the fault of each alert.
var drills = map[string]func(*cluster){
	"RingCacheNodeDown": func(c *cluster) { c.start("").Kill() },
	"RingCacheNodeLost": func(c *cluster) {
		c.start("")
		c.join("").Kill()
	},
	"RingCacheNodeNotReady": func(c *cluster) { c.launch("--seeds " + freeAddr(c.t)) },
	"RingCacheClusterSplit": func(c *cluster) {
		c.start("")
		c.start("")
	},
	"RingCacheSlotsUnavailable": func(c *cluster) {
		c.start("--hold-down 1m")
		sh(c.t, "kill -STOP %d", c.join("").PID())
	},
	"RingCacheMissesDoubled": func(c *cluster) {
		c.start("")
		c.load("--reads 100")
		c.await(`job:ringcache_misses:rate2m{job="$job"} offset 20s`)
		sh(c.t, "%s flushall", c.cli())
	},
	"RingCacheMemoryTooSmall": func(c *cluster) {
		c.start("")
		c.load("--size 60000 --reads 70 --rate 50")
	},
	"RingCacheOutOfMemory": func(c *cluster) {
		c.start("--policy noeviction")
		c.load("--size 60000 --reads 0 --preload=false")
	},
	"RingCacheValuesRefused": func(c *cluster) {
		c.start("")
		sh(c.t, "head -c 300000 /dev/zero | %s -x set large", c.cli())
	},
	"RingCacheTooManyClients": func(c *cluster) {
		c.start("--max-clients 40")
		c.load("--conns 38")
	},
	"RingCacheSlowCommands": func(c *cluster) {
		c.start("--enable-debug-command local")
		daemon(c.t, c.first, "%s -r 2000 -i 0.1 debug sleep 0.05", c.cli())
	},
	"RingCacheHotKey": func(c *cluster) {
		c.start("")
		c.load("--keys 2 --reads 100 --rate 10000 --pipeline 256")
	},
	"RingCacheMoveStalled": func(c *cluster) {
		c.start("")
		c.join("")
		c.load("")
		c.await(`sum(ringcache_keys{job="$job"}) == 1000`)
		sh(c.t, "%s migrate pause --addr %s; %[1]s cluster pin 0-999 %[2]s --addr %[2]s", binary, c.first)
	},
	"RingCacheCopiesBehind": func(c *cluster) {
		c.start("--replicas 1 --hold-down 1m")
		stalling := c.join("--replicas 1").PID()
		c.t.Cleanup(proc.Watch(c.t.Context(), time.Second, func() { // too briefly to be declared dead
			_, _ = shell("kill -STOP %d; seq -f 'set %%g v' 20 | %s; sleep 4; kill -CONT %[1]d; sleep 2", stalling, c.cli())
		}))
	},
	"RingCacheCopiesMissing": func(c *cluster) {
		c.start("--replicas 1 --after-crash fade")
		c.join("--replicas 1 --after-crash fade")
		c.load("--size 100000 --reads 70 --rate 50")
	},
	"RingCacheNoReplica": func(c *cluster) {
		c.start(unsharded)
		replica := c.standBy(1)
		check(c.t, os.Remove(c.targetFile(replica.Addr)))
		check(c.t, replica.Term(c.t.Context(), time.Minute))
	},
	"RingCacheTwinUnheard": func(c *cluster) {
		const secret = "--link-secret between-the-two-clusters"
		west := &cluster{prometheus: c.prometheus, t: c.t, job: "west"}
		twin := west.start(secret)
		c.start(secret)
		sh(c.t, "%s cluster link add west %s --skip none --addr %s; %[1]s cluster link add east %[3]s --skip none --addr %[2]s", binary, west.first, c.first)
		c.await(`ringcache_link_up{job="$job"} == 1`)
		twin.Kill()
	},
	"RingCacheOutageDeclared": func(c *cluster) {
		c.start("")
		sh(c.t, "%s ring outage for 1h", c.cli())
	},
	"RingCacheServingExpired": func(c *cluster) {
		c.start("")
		sh(c.t, "%s ring protect set 'page:* collapse=100ms grace=1h when=outage'; %[1]s ring outage for 1h", c.cli())
		sh(c.t, "(seq -f 'get page:%%g' 9; seq -f 'set page:%%g html ex 1' 9) | %s", c.cli())
		c.t.Cleanup(proc.Watch(c.t.Context(), time.Second, func() { _, _ = shell("seq -f 'get page:%%g' 9 | %s", c.cli()) }))
	},
	"RingCacheCertificateExpires": func(c *cluster) {
		c.start(fmt.Sprintf("--tls-cert %s/tls.crt --tls-key %[1]s/tls.key", certificate(c.t)))
	},
}

func TestAlertDrills(t *testing.T) {
	needs(t, binary, "prometheus", "redis-cli", "openssl")
	p := startPrometheus(t)
	t.Run("alerts", func(t *testing.T) {
		for name, drill := range drills {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				c := &cluster{prometheus: p, t: t, job: name}
				drill(c)
				c.await(`ALERTS{job="$job",alertname="$job",alertstate="firing"}`)
			})
		}
		t.Run("healthy", func(t *testing.T) {
			t.Parallel()
			c := &cluster{prometheus: p, t: t, job: "healthy"}
			c.start("--replicas 1")
			c.load("")
			c.join("--replicas 1")
			third := c.join("--replicas 1")
			check(t, os.Remove(p.targetFile(third.Addr)))
			check(t, third.Term(t.Context(), time.Minute))
			c.await(`ringcache_members{job="$job"} offset 35s == 3`) // longer than any rule waits
			// A node's p99 remembers a slow second for ten, which the speedup turns into five minutes.
			if fired := p.query(t, `last_over_time(ALERTS{job="healthy",alertname!="RingCacheSlowCommands",alertstate="firing"}[1h])`); len(fired) > 0 {
				t.Errorf("a join and a drain raised %s", fired)
			}
		})
		t.Run("unsharded", func(t *testing.T) {
			t.Parallel()
			c := &cluster{prometheus: p, t: t, job: "unsharded"}
			c.start(unsharded)
			c.standBy(1)
			c.standBy(2)
			c.load("--size 20000 --reads 100") // more than fits

			// The first node was alone at first, so only what fires from then on counts.
			c.await(`ringcache_complete_replicas{job="$job"} offset 45s == 2`)
			if fired := p.query(t, `last_over_time(ALERTS{job="unsharded",alertname!~"RingCache(SlowCommands|MemoryTooSmall)",alertstate="firing"}[40s])`); len(fired) > 0 {
				t.Errorf("a full primary with two replicas raised %s", fired)
			}

			limit := regexp.MustCompile(`sum\(ringcache_memory_limit_bytes.*\)`).FindString(strings.Join(dashboardQueries(t), "\n"))
			c.await(fmt.Sprint(limit, " == ", 16<<20))
		})
	})
	t.Run("dashboard", func(t *testing.T) {
		for _, q := range dashboardQueries(t) {
			job := "healthy"
			if strings.Contains(q, "ALERTS") || strings.Contains(q, "members_lost") {
				job = "RingCacheNodeLost"
			}
			if strings.Contains(q, "complete_replicas") {
				job = "unsharded"
			}
			q = strings.NewReplacer("$job", job, "$instance", ".*", "$__rate_interval", "4s").Replace(q)
			if len(p.query(t, "max_over_time(("+q+")[30m:500ms]) >= 0")) == 0 {
				t.Errorf("no data for %s", q)
			}
		}
	})
}

type prometheus struct{ addr, dir string }

func startPrometheus(t *testing.T) prometheus {
	p := prometheus{freeAddr(t), t.TempDir()}
	rules := regexp.MustCompile(`\b\d+[mh]\b`).ReplaceAllStringFunc(read(t, rulesFile), func(text string) string {
		d, err := time.ParseDuration(text)
		check(t, err)
		return (d / speedup).String()
	})
	check(t, save(p.dir+"/rules.yaml", rules))
	check(t, save(p.dir+"/config.yaml", `
global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [rules.yaml]
scrape_configs: [{job_name: drills, file_sd_configs: [{files: ["*.json"]}]}]`))
	daemon(t, p.addr, "prometheus --web.listen-address %s --config.file %s/config.yaml --storage.tsdb.path %[2]s/data", p.addr, p.dir)
	return p
}

func (p prometheus) targetFile(addr string) string { return p.dir + "/" + addr + ".json" }

func (p prometheus) query(t *testing.T, expr string) []json.RawMessage {
	t.Helper()
	r, err := http.PostForm("http://"+p.addr+"/api/v1/query", url.Values{"query": {expr}})
	check(t, err)
	defer r.Body.Close()
	if r.StatusCode == http.StatusServiceUnavailable { // still starting
		return nil
	}
	var reply struct {
		Error string
		Data  struct{ Result []json.RawMessage }
	}
	check(t, json.NewDecoder(r.Body).Decode(&reply))
	if reply.Error != "" {
		t.Fatalf("%s: %s", expr, reply.Error)
	}
	return reply.Data.Result
}

func freeAddr(t *testing.T) string {
	addr, err := proc.FreeAddr("127.0.0.1")
	check(t, err)
	return addr
}

// cluster is the nodes of one Prometheus job.
type cluster struct {
	prometheus
	t     *testing.T
	job   string
	first string // the data address of its first node
}

// launch starts a node and makes it a target. The process has the admin address.
func (c *cluster) launch(flags string) *proc.Process {
	addr, admin := freeAddr(c.t), freeAddr(c.t)
	if c.first == "" {
		c.first = addr
	}
	p := daemon(c.t, admin, "%s serve --addr %s --admin %s --cluster-name %s --max-memory 16mb --loops 1 %s", binary, addr, admin, c.job, flags)
	check(c.t, save(c.targetFile(admin), fmt.Sprintf(`[{"targets": [%q], "labels": {"job": %q}}]`, admin, c.job)))
	c.t.Cleanup(func() { os.Remove(c.targetFile(admin)) })
	return p
}

// start also waits until Prometheus has seen the node ready.
func (c *cluster) start(flags string) *proc.Process {
	p := c.launch(flags)
	c.await(`ringcache_ready{job="$job",instance="` + p.Addr + `"} == 1`)
	return p
}

func (c *cluster) join(flags string) *proc.Process {
	p := c.start("--seeds " + c.first + " " + flags)
	c.await(`max(ringcache_changes_running{job="$job"}) == 0 and min(ringcache_owners{job="$job"}) == count(up{job="$job"})`)
	return p
}

// standBy adds a node to an unsharded cluster, which then has so many complete replicas.
func (c *cluster) standBy(replicas int) *proc.Process {
	p := c.start("--seeds " + c.first + " " + unsharded)
	c.await(fmt.Sprint(`ringcache_complete_replicas{job="$job"} == `, replicas))
	return p
}

func (c *cluster) load(flags string) {
	daemon(c.t, c.first, "%s bench --duration 5m --rate 200 --conns 2 --keys 1000 %s %s", binary, flags, c.first)
}

func (c *cluster) cli() string { return "redis-cli -u redis://" + c.first }

func (c *cluster) await(expr string) {
	c.t.Helper()
	expr = strings.ReplaceAll(expr, "$job", c.job)
	eventually(c.t, expr, func() bool { return len(c.query(c.t, expr)) > 0 })
}
