package deploy

import (
	"encoding/json"
	"fmt"
	"regexp"
	"runtime"
	"strings"
	"testing"
)

func TestChartValues(t *testing.T) {
	needs(t, "helm")
	sh(t, "helm lint --strict helm")
	for set, want := range map[string]string{
		"replicaCount=1":                    "terminationGracePeriodSeconds: 3630",
		"config.drain-timeout=1h30m":        "terminationGracePeriodSeconds: 5430",
		"config.drain-timeout=600":          "with a unit",
		"config.warm-dir=false":             `warm-dir: "off"`,
		"config.enable-debug-command=false": `enable-debug-command: "no"`,
		"config.password=x":                 "use existingSecret",
		"config.addr=:6379":                 "the chart sets the addresses",
		"tlsSecret=t":                       "name: RINGCACHE_CONFIG",
		"rolloutPauseSeconds=0":             "refilled&pause=0s",
		"rolloutPauseSeconds=null":          "refilled&pause=60s&rollout=150s",
		"rolloutPauseSeconds=60":            `refilled&pause=60s"`,
		"replicaCount=5":                    "refilled&pause=60s&rollout=150s",
		"replicaCount=6":                    "topologyKey: topology.kubernetes.io/zone",
		"affinity=null":                     "podAntiAffinity",
		"config.single=true":                "set replicaCount to 1",
		"'config.compress=*'":               "compress: '*'",
		"config.proxy-addr=:6379":           "{name: proxy, port: 6379}",
		"config.proxy-addr=10.0.0.1:6379":   "leave the host out",
		"config.proxy-addr=127.0.0.1:6379":  "{name: redis, port: 7001}\n---",
		"replicas=5":                        "not allowed",
		"image.tag=20260101":                `"ringcache:20260101"`,
		"monitoring.rules=true":             "{{ $labels.instance }}",
		"linkSecret=l":                      "needs tlsSecret",
		"linkSecret=l,tlsSecret=t":          `{name: "l", key: secret}`,

		"config.proxy-addr=:6379,config.memcached-addr=:11211":   "[{port: 7001}, {port: 11211}, {port: 6379}]",
		"networkPolicy.twins[0].ipBlock.cidr=10.8.0.0/16":        "cidr: 10.8.0.0/16",
		"monitoring.podMonitor=true,monitoring.labels.release=p": "\n    release: p\n",
	} {
		if out, _ := shell("helm template x helm --set %s 2>&1", set); !strings.Contains(out, want) {
			t.Errorf("%s: want %q in\n%s", set, want, out)
		}
	}
}

func TestChartInKubernetes(t *testing.T) {
	needs(t, "helm", "kubectl", "kube-apiserver", "kube-controller-manager", "etcd", "umoci", "ip", "redis-cli", "openssl", "docker-compose")
	dir := t.TempDir()
	sh(t, `tar -C %s -xf ../dist/*_%s.image.tar; umoci raw unpack --image %[1]s:$(umoci ls --layout %[1]s) %[1]s/root`, dir, runtime.GOARCH)
	k := startKubelet(t, startKubernetes(t), dir+"/root")
	const helm = "helm upgrade --install --reuse-values %s ../dist/ringcache-*.tgz --set %s"

	t.Run("chart", func(t *testing.T) {
		sh(t, helm, "a", "monitoring.dashboard=true,config.warm-rate=1000,rolloutPauseSeconds=2")
		s := statefulSet{k: k, t: t, name: "a-ringcache", password: k.secret("a-ringcache")["password"]}
		s.fill(3)
		sh(t, helm, "a", "config.drain-timeout=5m")
		s.expect("a rolling upgrade", 3)

		evict := func(pod string) error {
			return k.call("POST", core+"pods/"+pod+"/eviction", fmt.Sprintf(`{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": %q}}`, pod), nil)
		}
		before := k.in("a-ringcache-0")
		eventually(t, "one pod may be evicted", func() bool { return evict("a-ringcache-0") == nil })
		if err := evict("a-ringcache-1"); err == nil || !strings.Contains(err.Error(), "disruption budget") {
			t.Errorf("a second eviction at the same time: %v", err)
		}
		eventually(t, "the pod is replaced", func() bool { return k.in("a-ringcache-0") != before })
		s.expect("an eviction", 3)

		for _, pods := range []int{5, 2} {
			sh(t, helm, "a", fmt.Sprint("replicaCount=", pods))
			s.expect("scaling", pods)
		}
		sh(t, "helm uninstall a")
		k.awaitNoPods(t)
	})

	t.Run("one address", func(t *testing.T) {
		_, command, _ := strings.Cut(commands(t, "../docs/start/containers.md", "helm install"), "\nhelm ")
		command = regexp.MustCompile(`ringcache-[\d.]+\.tgz`).ReplaceAllString(command, "ringcache-*.tgz")
		sh(t, "cd ..; image=ringcache; helm %s --set rolloutPauseSeconds=2", command)
		s := statefulSet{k: k, t: t, name: "ringcache", password: k.secret("ringcache")["password"]}
		s.fill(3)

		end := application(t, nil, k.forward(t, "ringcache", "6379"), string(s.password))
		sh(t, "kubectl rollout restart statefulset ringcache")
		s.rolledOut(3)
		end()
		s.expect("a rollout", 3)

		sh(t, helm, "ringcache", "replicaCount=5")
		s.expect("a scale-out", 5)
		sh(t, helm, "ringcache", "replicaCount=3")
		s.expect("a scale-in", 3)
		s.expectNoWarningOfAbsence(2)

		sh(t, "helm uninstall ringcache")
		k.awaitNoPods(t)
	})

	t.Run("compose", func(t *testing.T) { rollOutCompose(t, k.image) })

	sh(t, "kubectl create secret generic ringcache --from-literal=secret=sixteen-bytes-or-more --from-literal=password=given")
	t.Run("tls and replicas", func(t *testing.T) {
		certs := certificate(t)
		sh(t, "kubectl create secret generic certs --from-file %s", certs)
		sh(t, helm, "b", "replicaCount=2,existingSecret=ringcache,tlsSecret=certs,config.replicas=1,rolloutPauseSeconds=2")
		s := statefulSet{k, t, "b-ringcache", []byte("given"), fmt.Sprintf("--tls --tls-ca %s/ca.crt --tls-cert %[1]s/tls.crt --tls-key %[1]s/tls.key", certs)}
		s.fill(2)
		sh(t, "kubectl rollout restart statefulset b-ringcache")
		s.expect("a rolling restart", 2)
		sh(t, "helm uninstall b")
	})

	t.Run("manifest", func(t *testing.T) {
		sh(t, "sed -e s/RINGCACHE_IMAGE/ringcache/ -e s/pause=60s/pause=2s/ ../docs/kubernetes.yaml | kubectl apply --warnings-as-errors -f -")
		s := statefulSet{k: k, t: t, name: "ringcache", password: []byte("given")}
		s.fill(3)
		sh(t, "kubectl rollout restart statefulset ringcache")
		s.expect("a rolling restart", 3)
	})
}

func (k *kubelet) awaitNoPods(t *testing.T) {
	eventually(t, "the pods are gone", func() bool {
		var list struct{ Items []pod }
		return k.call("GET", core+"pods", "", &list) == nil && len(list.Items) == 0
	})
}

const chartKeys = 5000

type statefulSet struct {
	k        *kubelet
	t        *testing.T
	name     string
	password []byte
	tls      string // flags of ringcache
}

// rolledOut waits until Kubernetes considers the rollout complete.
func (s statefulSet) rolledOut(pods int) {
	eventually(s.t, "the rollout is complete", func() bool {
		var set struct {
			Metadata struct{ Generation int }
			Status   struct{ ObservedGeneration, Replicas, ReadyReplicas, UpdatedReplicas int }
		}
		check(s.t, s.k.call("GET", "/apis/apps/v1/namespaces/default/statefulsets/"+s.name, "", &set))
		st := set.Status
		return st.ObservedGeneration == set.Metadata.Generation && st.Replicas == pods && st.ReadyReplicas == pods && st.UpdatedReplicas == pods
	})
}

func (s statefulSet) cluster(command string) string {
	return sh(s.t, "%s %s/ringcache cluster %s -o json --password %s %s", s.k.in(s.name+"-0"), s.k.image, command, s.password, s.tls)
}

// fill offers every key to every pod, on its loopback address; the owner takes it.
func (s statefulSet) fill(pods int) {
	s.rolledOut(pods)
	s.cluster(fmt.Sprint("wait --healthy --nodes ", pods))
	tls := strings.NewReplacer("--tls-ca", "--cacert", "--tls-", "--").Replace(s.tls)
	for i := range pods {
		sh(s.t, "seq -f 'set %%g v' %d | %s redis-cli -p 7001 -a %s %s --pipe || true", chartKeys, s.k.in(fmt.Sprint(s.name, "-", i)), s.password, tls)
	}
	s.expect("installing", pods)
}

// expectNoWarningOfAbsence waits until some pods have been gone for longer than the minute after which one is warned of.
func (s statefulSet) expectNoWarningOfAbsence(gone int) {
	var status struct {
		Absent []struct {
			AgoMS    int `json:"ago_ms"`
			Unlisted bool
		}
		Finding struct{ Rule, Title string }
	}
	eventually(s.t, "the pods have been gone for over a minute", func() bool {
		check(s.t, json.Unmarshal([]byte(s.cluster("status")), &status))
		return len(status.Absent) >= gone && status.Absent[len(status.Absent)-1].AgoMS > 70_000
	})

	s.t.Logf("absent: %+v; finding: %+v", status.Absent, status.Finding)
	for _, a := range status.Absent {
		if !a.Unlisted || status.Finding.Rule == "stopped" {
			s.t.Error("a scale-in is warned of")
		}
	}
}

// expect does not wait for the cluster: when the pods are ready, all keys must be in place.
func (s statefulSet) expect(after string, pods int) {
	s.t.Helper()
	s.rolledOut(pods)
	var status struct{ Owners, Joining, Keys int }
	text := s.cluster("status")
	check(s.t, json.Unmarshal([]byte(text), &status))
	if status.Owners != pods || status.Joining > 0 || status.Keys != chartKeys {
		s.t.Fatalf("after %s: %s", after, text)
	}
	s.t.Logf("after %s: %d nodes have all %d keys", after, pods, status.Keys)
}
