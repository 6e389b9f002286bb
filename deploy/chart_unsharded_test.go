package deploy

import (
	"fmt"
	"strings"
	"testing"
)

const unshardedValues = withoutVolumes + " --set config.placement=unsharded,config.replicas=2"

func TestChartCanBeUnsharded(t *testing.T) {
	needs(t, "helm")

	pod := sh(t, "cd ..; helm template x deploy/helm %s -s templates/statefulset.yaml", unshardedValues)
	for _, setting := range []string{"placement: unsharded", "replicas: 2\n", "proxy-addr: :6379"} {
		if !strings.Contains(pod, setting) {
			t.Errorf("want %q in\n%s", setting, pod)
		}
	}
}

// tryUnsharded has no volumes and no pause, so that only the readiness of each new pod keeps the keys through a rollout.
func tryUnsharded(r *release) {
	r.helm(unshardedValues + small + " --set replicaCount=2,rolloutPauseSeconds=0 --wait")
	r.run("helm test ringcache")
	r.run("kubectl exec ringcache-0 -- /ringcache redis-cli -p 6379 -a %s %s", r.password(), acrossSlots)
	if notes := r.run("helm get notes ringcache"); strings.Contains(notes, "a third") {
		r.t.Errorf("want the notes to foretell no loss in a rollout:\n%s", notes)
	}

	v := r.visit("ringcache")
	v.fill(80)
	keys := r.status().Keys

	r.helm("--reuse-values --set config.drain-timeout=30m --wait --timeout 10m")
	r.rolledOut(2)
	r.wantCompleteReplicas(1)
	v.expect("a rollout of two pods", closedConnections)
	r.wantKeys("a rollout of two pods", keys)

	r.crash(r.primary(2))
	r.wantCompleteReplicas(1)
	v.expect("a crash of the primary", aCrash)
	r.wantKeys("a crash of the primary", keys)

	r.helm("--reuse-values --set replicaCount=3")
	r.rolledOut(3)
	r.wantCompleteReplicas(2)
	v.expect("a third pod", nothing)

	r.replace(r.primary(3))
	r.wantCompleteReplicas(2)
	v.expect("deleting the primary's pod", closedConnections)
	r.wantKeys("deleting the primary's pod", keys)
}

// primary returns the number of its pod.
func (r *release) primary(pods int) int {
	r.t.Helper()

	addr := wantOnePrimary(r.t, r.run("kubectl exec ringcache-0 -- /ringcache cluster status -o json || true"), pods)
	for pod := range pods {
		if addr == r.field(pod, ".status.podIP")+":7001" {
			return pod
		}
	}

	r.t.Fatalf("want the primary %s to be a pod", addr)
	return 0
}

// wantCompleteReplicas does not wait, since the pods have said that they are ready.
func (r *release) wantCompleteReplicas(count int) {
	r.t.Helper()

	info := r.run("kubectl exec ringcache-%d -- /ringcache redis-cli -p 7001 -a %s info replication", r.primary(1+count), r.password())
	if !strings.Contains(info, fmt.Sprint("connected_slaves:", count)) || (strings.Count(info, "state=online") != count) {
		r.t.Errorf("want %d complete replicas once all pods are ready, got\n%s", count, info)
	}
}
