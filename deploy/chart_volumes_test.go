package deploy

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

// tryFullPods is the guide's install at its own size and pace.
func tryFullPods(r *release) {
	const maxMemory = 2 << 30 * 60 / 100
	const margin = 48 << 20

	r.provide("")
	r.install("--wait")
	v := r.visit("ringcache")

	worst := int64(0)
	for range 4 {
		v.fill(1000)
		worst = max(worst, r.largestWorkingSet())
	}

	before := r.status()
	r.t.Logf("%d keys; the largest working set is %d MiB, and max-memory %d MiB; %+v", before.Keys, worst>>20, maxMemory>>20, before.Finding)
	if before.Bytes < before.MemoryLimit*9/10 {
		r.t.Fatalf("the cache holds %d of %d bytes, want it full", before.Bytes, before.MemoryLimit)
	}
	if (worst > maxMemory+margin) || (before.Finding.Rule == "machine_memory") {
		r.t.Errorf("want working sets within %d MiB of max-memory, and no warning of the machine's memory", margin>>20)
	}

	began := time.Now()
	r.helm("--reuse-values --set config.drain-timeout=30m --wait --timeout 10m")
	r.t.Logf("helm upgrade --wait took %v", time.Since(began).Round(time.Second))
	r.rolledOut(3)
	v.expect("a rollout", closedConnections)
	r.wantKeys("a rollout", before.Keys)

	r.replace(0, 1, 2)
	v.expect("deleting all pods", failedCalls)
	r.wantKeys("deleting all pods", before.Keys)
}

func (r *release) wantKeys(after string, before int) {
	r.t.Helper()

	keys := r.status().Keys
	r.t.Logf("after %s: %d of %d keys, %.1f %%", after, keys, before, 100*float64(keys)/float64(before))
	if keys < before*95/100 {
		r.t.Errorf("%s must keep 95 %% of the keys", after)
	}
}

// largestWorkingSet asks the kubelets, as kubectl top does.
func (r *release) largestWorkingSet() (most int64) {
	for pod := range 3 {
		var summary struct {
			Pods []struct {
				PodRef     struct{ Name, Namespace string }
				Containers []struct {
					Memory struct{ WorkingSetBytes int64 }
				}
			}
		}
		check(r.t, json.Unmarshal([]byte(r.run("kubectl get --raw /api/v1/nodes/node%s/proxy/stats/summary", r.machineOf(pod))), &summary))

		for _, p := range summary.Pods {
			if (p.PodRef.Namespace == r.namespace) && (len(p.Containers) > 0) {
				most = max(most, p.Containers[0].Memory.WorkingSetBytes)
			}
		}
	}

	if most == 0 {
		r.t.Fatal("the kubelets tell no working set")
	}
	return most
}

func tryVolumes(r *release) {
	r.provide("")
	r.install(small + " --wait")
	r.run("helm test ringcache")
	v := r.visit("ringcache")
	v.fill(400)

	evict := func(pod int) error {
		_, err := r.try(`echo '{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "ringcache-%d"}}' |
			kubectl create --raw /api/v1/namespaces/%s/pods/ringcache-%[1]d/eviction -f -`, pod, r.namespace)
		return err
	}
	evicted := r.field(0, ".metadata.uid")
	check(r.t, evict(0))
	if err := evict(1); (err == nil) || !strings.Contains(err.Error(), "disruption budget") {
		r.t.Errorf("want the budget to refuse a second eviction at the same time, got %v", err)
	}
	r.await("the evicted pod is replaced", func() bool { return (r.field(0, ".metadata.uid") != evicted) && r.isReady(0) })
	v.expect("an eviction", closedConnections)

	// The second scale-out finds the files of the first, whose sessions have changed since.
	first := r.field(0, ".metadata.uid")
	for _, pods := range []int{5, 3, 5, 3} {
		r.helm(fmt.Sprint("--reuse-values --set replicaCount=", pods))
		r.rolledOut(pods)
		v.expect(fmt.Sprint("scaling to ", pods), closedConnections)
	}
	if r.field(0, ".metadata.uid") != first {
		r.t.Error("scaling must restart no pod")
	}

	r.replace(0, 1, 2)
	v.expect("deleting all pods after a scale-in", failedCalls)

	r.whileCordoned(func() {
		r.run("kubectl delete pod ringcache-1")
		sh(r.t, "find %s -mindepth 1 -delete", r.disk(1))
	})
	r.await("the pod with the wiped volume is ready", func() bool { return r.isReady(1) })
	v.expect("a wiped volume", closedConnections)

	password := r.password()
	r.run("helm uninstall ringcache; kubectl wait --for=delete --timeout 5m pod/ringcache-{0,1,2}")
	r.install(small + " --wait")
	v.expect("installing again", failedCalls)
	if r.password() != password {
		r.t.Error("the password must outlive an uninstall")
	}
}

// tryStopOfAll has a pause that would keep the service down for long if every pod took it.
func tryStopOfAll(r *release) {
	const pause = 90 * time.Second

	r.provide("")
	r.install(fmt.Sprintf("%s --wait --set rolloutPauseSeconds=%.0f", small, pause.Seconds()))
	v := r.visit("ringcache")
	v.fill(50)

	began := time.Now()
	r.replace(0, 1, 2)

	last := lastFailure(v.expect("deleting all pods", failedCalls), began)
	r.t.Logf("the last call failed after %v", last)
	if last >= pause {
		r.t.Error("one pod must be ready without the pause")
	}
}

// whileCordoned keeps new pods Pending during a step.
func (r *release) whileCordoned(step func()) {
	r.run("kubectl cordon node{1,2,3}")
	defer r.run("kubectl uncordon node{1,2,3}")

	step()
}

func tryWithoutStorageClass(r *release) {
	r.install(small)
	r.await("the scheduler gives up", func() bool { return strings.Contains(r.field(2, ".status.conditions[*].message"), "unbound") })
	if notes := r.run("helm get notes ringcache"); !strings.Contains(notes, "storage class") {
		r.t.Errorf("want the notes to say why pods stay Pending:\n%s", notes)
	}

	r.paste("helm uninstall")
	r.helm(withoutVolumes + small + " --wait")
	r.run("helm test ringcache; helm uninstall ringcache; kubectl wait --for=delete --timeout 5m pod/ringcache-{0,1,2}")

	r.provide("named")
	r.install(small + " --wait --set persistence.storageClass=named")
	r.run("helm test ringcache")

	r.run("kubectl scale statefulset ringcache --replicas 2")
	r.rolledOut(2)
	if _, err := r.try("helm test ringcache"); err == nil {
		r.t.Error("helm test must fail while a node is missing")
	}
}
