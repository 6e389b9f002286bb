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
		Deploy           struct{ Replicas *int }
	}

	t         *testing.T
	image     string
	dir       string
	additions string // flags for further files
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

// container runs the image's program in a root, which mode makes "ro" or "rw", at an address on the bridge "pods".
func container(root, mode, ip string, env, args []string) proc.Spec {
	script := fmt.Sprintf(`ip link add eth0 type veth peer name pod$$ netns $PPID; nsenter -n -t $PPID ip link set pod$$ master pods up
		ip addr add %s/24 dev eth0; ip link set eth0 up; ip link set lo up; mount -o bind,%s %s %[3]s; exec env -i "$@"`, ip, mode, root)
	enter := []string{"unshare", "--root", root, "--setuid", "65532", "--setgid", "65532", "/ringcache"}

	return proc.Spec{Binary: "unshare", Args: slices.Concat([]string{"--net", "--mount", "sh", "-ec", script, "sh"}, env, enter, args)}
}

// configure reads the Compose files anew, with the variables of a step.
func (p *project) configure(step passwordStep) {
	p.t.Setenv("CACHE_PASSWORD", step.password)
	p.t.Setenv("CACHE_USERS", step.users)

	files := "-f compose/cluster.yaml" + p.additions
	if step.users != "" {
		files += " -f compose/users.yaml"
	}

	p.Services = nil
	check(p.t, json.Unmarshal([]byte(sh(p.t, "docker-compose %s config --format json", files)), p))
}

// rollOutCompose replaces the nodes as the file's head says, under a client of the network and one of the host.
func rollOutCompose(t *testing.T, image string) {
	t.Setenv("CACHE_CLUSTER_SECRET", "sixteen-bytes-or-more")

	p := &project{t: t, image: image, dir: t.TempDir(), running: map[string]*proc.Process{}}
	t.Cleanup(p.processes.Close)
	p.configure(passwordStep{password: oldPassword})
	p.publish()

	nodes := strings.Fields("cache-1 cache-2 cache-3")
	wait := func(node, password string) {
		sh(t, "%s/ringcache cluster wait --replicated --nodes 3 --timeout 5m --addr %s:7001 --password %s", image, p.ip(node), password)
	}
	for _, name := range append(nodes, "proxy") {
		p.up(name)
	}
	wait(nodes[0], oldPassword)

	withNames := []string{"unshare", "--mount", "sh", "-ec", `mount --bind "$0" /etc/hosts; exec "$@"`, p.dir + "/hosts"}
	inNetwork := func(password string) func() { return application(t, withNames, "cache", password) }

	changePassword(inNetwork, func(step passwordStep) {
		p.configure(step)

		// The host's port closes while its proxy is replaced, so its client runs only beside the nodes' part.
		end := application(t, nil, p.ip("proxy"), step.password)
		for _, node := range nodes {
			p.up(node)
			wait(node, step.password)
		}
		end()

		p.up("proxy")
	})
}
