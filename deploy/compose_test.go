package deploy

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// project stands in for a Docker engine. It runs the services as `docker-compose config` describes them.
type project struct {
	Configs  map[string]struct{ File string }
	Secrets  map[string]struct{ Environment string }
	Services map[string]struct {
		Command          []string
		Environment      map[string]string
		Configs, Secrets []struct{ Source, Target string }
		Networks         map[string]*struct{ Aliases []string }
	}

	t         *testing.T
	image     string
	dir       string
	processes proc.Group
	running   map[string]*proc.Process
}

func (p *project) ip(service string) string {
	return fmt.Sprint("192.0.2.", 200+slices.Index(slices.Sorted(maps.Keys(p.Services)), service))
}

// publish writes the names of the containers that run, as Docker's DNS has them. All readers have this one
// file, so it is overwritten in place, and never empty.
func (p *project) publish() {
	var hosts string
	for name := range p.running {
		names := []string{name}
		if network := p.Services[name].Networks["default"]; network != nil {
			names = append(names, network.Aliases...)
		}
		for _, name := range names {
			hosts += p.ip(names[0]) + " " + name + "\n"
		}
	}

	f, err := os.OpenFile(p.dir+"/hosts", os.O_WRONLY|os.O_CREATE, 0o644)
	check(p.t, err)
	defer f.Close()

	_, err = fmt.Fprintf(f, "%-1000s\n", hosts)
	check(p.t, err)
}

// up starts a service, or replaces its container. Its root stays, in place of the volume.
func (p *project) up(name string) {
	t := p.t
	service := p.Services[name]
	root := p.dir + "/" + name

	if old := p.running[name]; old != nil {
		check(t, old.Term(t.Context(), 330*time.Second))
		delete(p.running, name)
		p.publish()
	} else {
		sh(t, "cp -a %s %s; ln %s/hosts %[2]s/etc/hosts", p.image, root, p.dir)
	}

	for _, c := range service.Configs {
		check(t, save(root+c.Target, read(t, p.Configs[c.Source].File)))
	}
	for _, s := range service.Secrets {
		check(t, save(root+s.Target, os.Getenv(p.Secrets[s.Source].Environment)))
	}
	env := []string{"PATH=" + os.Getenv("PATH")}
	for variable, value := range service.Environment {
		env = append(env, variable+"="+value)
	}

	p.running[name] = nil
	p.publish()

	spec := container(root, "rw", p.ip(name), env, service.Command)
	spec.Addr = p.ip(name) + ":6379"
	process, err := p.processes.Start(t.Context(), spec)
	check(t, err)
	p.running[name] = process
}

// rollOutCompose replaces the nodes as the file's head says, under a client of the network and one of the host.
func rollOutCompose(t *testing.T, image string) {
	const password = "a-password"
	t.Setenv("CACHE_PASSWORD", password)
	t.Setenv("CACHE_CLUSTER_SECRET", "sixteen-bytes-or-more")

	p := &project{t: t, image: image, dir: t.TempDir(), running: map[string]*proc.Process{}}
	t.Cleanup(p.processes.Close)
	check(t, json.Unmarshal([]byte(sh(t, "docker-compose -f compose/cluster.yaml config --format json")), p))
	p.publish()

	nodes := strings.Fields("cache-1 cache-2 cache-3")
	wait := func(node string) {
		sh(t, "%s/ringcache cluster wait --replicated --nodes 3 --timeout 5m --addr %s:7001 --password %s", image, p.ip(node), password)
	}
	for _, name := range append(nodes, "proxy") {
		p.up(name)
	}
	wait(nodes[0])

	withNames := []string{"unshare", "--mount", "sh", "-ec", `mount --bind "$0" /etc/hosts; exec "$@"`, p.dir + "/hosts"}
	for _, client := range []struct {
		prefix []string
		host   string
	}{{withNames, "cache"}, {nil, p.ip("proxy")}} {
		end := application(t, client.prefix, client.host, password)
		for _, node := range nodes {
			p.up(node)
			wait(node)
		}
		end()
	}
}
