package deploy

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// pod has the fields that the stand-in kubelet honours.
type pod struct {
	Metadata struct{ Name, UID, DeletionTimestamp string }
	Spec     struct {
		TerminationGracePeriodSeconds int
		Containers                    [1]struct {
			Args []string
			Env  []struct {
				Name, Value string
				ValueFrom   struct {
					FieldRef     struct{ FieldPath string }
					SecretKeyRef struct{ Name, Key string }
				}
			}
			ReadinessProbe struct {
				HTTPGet struct {
					Path string
					Port int
				}
			}
			VolumeMounts []struct{ Name, MountPath string }
		}
		Volumes []struct {
			Name      string
			ConfigMap struct{ Name string }
			Secret    struct{ SecretName string }
		}
	}
}

// kubelet stands in for scheduler, kubelet and DNS, which need a container engine. It runs each
// pod from the image's root, as the image's user, in a network namespace with a new address.
type kubelet struct {
	*apiServer
	t         *testing.T
	image     string // the unpacked root
	dir       string
	processes proc.Group
	running   sync.Map               // *proc.Process by the pod's name
	published atomic.Pointer[string] // the latest result of hosts
}

func startKubelet(t *testing.T, api *apiServer, image string) *kubelet {
	k := &kubelet{apiServer: api, t: t, image: image, dir: t.TempDir()}
	var pods sync.WaitGroup
	roots := map[string]string{} // by UID
	stop := proc.Watch(t.Context(), 500*time.Millisecond, func() {
		var list struct{ Items []pod }
		k.report(k.call("GET", core+"pods", "", &list))
		hosts := k.hosts()
		k.published.Store(&hosts)
		for _, p := range list.Items {
			if id := p.Metadata.UID; roots[id] == "" {
				roots[id] = k.dir + "/" + id
				root, ip := roots[id], fmt.Sprint("192.0.2.", len(roots)+1)
				pods.Go(func() { k.report(k.run(t.Context(), p, root, ip)) })
			}
			k.report(save(roots[p.Metadata.UID]+"/etc/hosts", hosts))
		}
	})
	t.Cleanup(func() {
		stop()
		pods.Wait()
		k.processes.Close()
	})
	return k
}

func (k *kubelet) report(err error) {
	if err != nil && k.t.Context().Err() == nil {
		k.t.Error(err)
	}
}

// hosts lists the addresses that the controller has published for each service.
func (k *kubelet) hosts() (text string) {
	var list struct {
		Items []struct {
			Metadata  struct{ Labels map[string]string }
			Endpoints []struct {
				Addresses  [1]string
				Conditions struct{ Ready bool }
			}
		}
	}
	k.report(k.call("GET", "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices", "", &list))
	for _, s := range list.Items {
		for _, e := range s.Endpoints {
			if e.Conditions.Ready {
				text += fmt.Sprintf("%s %s.default.svc.cluster.local\n", e.Addresses[0], s.Metadata.Labels["kubernetes.io/service-name"])
			}
		}
	}
	return text
}

// run is the life of a pod: start, probes, and SIGTERM once it is deleted.
func (k *kubelet) run(ctx context.Context, p pod, root, ip string) error {
	path, probe := core+"pods/"+p.Metadata.Name, p.Spec.Containers[0].ReadinessProbe.HTTPGet
	k.report(k.call("POST", path+"/binding", fmt.Sprintf(`{"metadata": {"name": %q}, "target": {"name": "test"}}`, p.Metadata.Name), nil))
	if _, err := shell("mkdir -p %s; cp -al %s/. %[1]s", root, k.image); err != nil {
		return err
	}
	k.mount(p, root)
	spec := container(root, "ro", ip, k.environment(p, ip), p.Spec.Containers[0].Args)
	spec.Addr = fmt.Sprint(ip, ":", probe.Port)
	process, err := k.processes.Start(ctx, spec)
	if err != nil {
		return err
	}
	k.running.Store(p.Metadata.Name, process)
	defer k.t.Cleanup(func() {
		if k.t.Failed() {
			k.t.Logf("%s at %s:\n%s", p.Metadata.Name, ip, process.Log())
		}
	})
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 5 * time.Second}
	for told := ""; p.Metadata.DeletionTimestamp == ""; {
		ready := "False"
		if r, err := client.Get("http://" + process.Addr + probe.Path); err == nil && r.Body.Close() == nil && r.StatusCode == http.StatusOK {
			ready = "True"
		}
		if ready != told {
			told = ready
			k.report(k.call("PATCH", path+"/status", fmt.Sprintf(`{"status": {"phase": "Running", "podIP": %q,
				"conditions": [{"type": "Ready", "status": %q}]}}`, ip, ready), nil))
		}
		if err := errors.Join(proc.Pause(ctx, 500*time.Millisecond), k.call("GET", path, "", &p)); err != nil {
			return err
		}
		k.renewMembers(p, root)
	}
	return errors.Join(process.Term(ctx, time.Duration(p.Spec.TerminationGracePeriodSeconds)*time.Second),
		k.call("DELETE", path+"?gracePeriodSeconds=0", "", nil))
}

// container runs the image's program in a root, which mode makes "ro" or "rw", at an address on the bridge "pods".
func container(root, mode, ip string, env, args []string) proc.Spec {
	script := fmt.Sprintf(`ip link add eth0 type veth peer name pod$$ netns $PPID; nsenter -n -t $PPID ip link set pod$$ master pods up
		ip addr add %s/24 dev eth0; ip link set eth0 up; ip link set lo up; mount -o bind,%s %s %[3]s; exec env -i "$@"`, ip, mode, root)
	enter := []string{"unshare", "--root", root, "--setuid", "65532", "--setgid", "65532", "/ringcache"}

	return proc.Spec{Binary: "unshare", Args: slices.Concat([]string{"--net", "--mount", "sh", "-ec", script, "sh"}, env, enter, args)}
}

func (k *kubelet) secret(name string) map[string][]byte {
	var s struct{ Data map[string][]byte }
	k.report(k.call("GET", core+"secrets/"+name, "", &s))
	return s.Data
}

func (k *kubelet) environment(p pod, ip string) []string {
	// There is no cgroup to take a memory limit from.
	env := []string{"PATH=" + os.Getenv("PATH"), "RINGCACHE_CONFIG=/etc/ringcache/ringcache.yaml", "RINGCACHE_MAX_MEMORY=64mb"}
	var references []string
	for _, e := range p.Spec.Containers[0].Env {
		value := strings.NewReplacer(references...).Replace(e.Value)
		value += map[string]string{"status.podIP": ip, "metadata.namespace": "default"}[e.ValueFrom.FieldRef.FieldPath]
		if ref := e.ValueFrom.SecretKeyRef; ref.Name != "" {
			value = string(k.secret(ref.Name)[ref.Key])
		}
		env, references = append(env, e.Name+"="+value), append(references, "$("+e.Name+")", value)
	}
	return env
}

func (k *kubelet) mount(p pod, root string) {
	dirs := map[string]string{}
	for _, m := range p.Spec.Containers[0].VolumeMounts {
		dirs[m.Name] = root + m.MountPath + "/"
	}
	for _, v := range p.Spec.Volumes {
		files := struct{ Data map[string]string }{map[string]string{}}
		if v.ConfigMap.Name != "" {
			k.report(k.call("GET", core+"configmaps/"+v.ConfigMap.Name, "", &files))
		} else {
			for name, data := range k.secret(v.Secret.SecretName) {
				files.Data[name] = string(data)
			}
		}
		for name, text := range files.Data {
			k.report(save(dirs[v.Name]+name, text))
		}
	}
}

// renewMembers gives a running pod the present number of members, as a kubelet renews the files of a ConfigMap.
func (k *kubelet) renewMembers(p pod, root string) {
	var files struct{ Data struct{ Members string } }
	if k.call("GET", core+"configmaps/"+p.Spec.Volumes[0].ConfigMap.Name, "", &files) != nil {
		return // an uninstall removes it before the pods
	}

	k.report(save(root+"/etc/ringcache/members", files.Data.Members))
}

// in returns the start of a command line that runs in a pod's network.
func (k *kubelet) in(pod string) string {
	p, _ := k.running.Load(pod)
	return fmt.Sprint("nsenter -n -t ", p.(*proc.Process).PID())
}
