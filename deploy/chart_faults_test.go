package deploy

import (
	"fmt"
	"strings"
	"time"
)

// apart forbids two pods on one machine, which the chart only avoids. They would die together, and no router would stand between them.
const apart = ` --set-json 'affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution=[{"topologyKey": "kubernetes.io/hostname",` +
	` "labelSelector": {"matchLabels": {"app.kubernetes.io/name": "ringcache"}}}]'`

// tryLateAdmission imitates a network policy that admits a new pod at its peers later than clients reach it.
func tryLateAdmission(r *release) {
	r.provide("")
	r.install(small + apart + " --wait")
	v := r.visit("ringcache")
	v.fill(20)

	for i, answer := range []string{"REJECT", "DROP", "DROP"} {
		filter := func(verb string) {
			for peer := range 2 {
				r.run("iptables %s FORWARD -m conntrack --ctstate NEW -m iprange --src-range 10.244.1.2-10.244.3.254 ! -s %s -d %s -j %s",
					verb, r.field(1-peer, ".status.podIP"), r.field(peer, ".status.podIP"), answer)
			}
		}

		r.whileCordoned(func() {
			r.run("kubectl delete pod ringcache-2")
			filter("--append")

			if i == 2 { // as a pod without a volume
				sh(r.t, "find %s -mindepth 1 -delete", r.disk(2))
			}
		})

		func() {
			defer filter("--delete")

			r.await("the new pod has started alone", func() bool {
				log, _ := r.try("kubectl logs ringcache-2") // it fails until the pod runs
				return strings.Contains(log, "starting alone")
			})
			v.expect("a start alone, with "+answer, closedConnections)
			if r.isReady(2) {
				r.t.Error("a pod that has reached none of its peers must not be ready")
			}
		}()

		r.rolledOut(3)
		v.expect("its admission", nothing)
	}
}

// tryPendingPod is what happens when machines are drained in turn.
func tryPendingPod(r *release) {
	r.helm(withoutVolumes + small + " --wait")
	v := r.visit("ringcache")

	// A pod that joins within the first minute is not taken for a replacement.
	for began := time.Now(); time.Since(began) < 70*time.Second; {
		v.expect("a calm time", nothing)
	}
	r.replace(2)

	r.whileCordoned(func() {
		r.run("kubectl delete pod ringcache-1")
		r.awaitFinding("stopped")
	})
	r.rolledOut(3)
	r.awaitFinding("ok")

	r.whileCordoned(func() {
		r.helm("--reuse-values --set replicaCount=4")
		r.awaitFinding("too_few")
	})
	r.rolledOut(4)
	v.expect("pods that were Pending", closedConnections)
}

func tryDeadMachine(r *release) {
	r.provide("")
	r.install(small + apart + " --wait")

	// The two would overwrite each other's sessions, so they take turns.
	for _, trial := range []struct {
		start func() *visitors
		limit time.Duration // with room for a busy machine
	}{
		{r.visitWithSidecar, 20 * time.Second},
		{func() *visitors { return r.visit("ringcache") }, 90 * time.Second},
	} {
		v := trial.start()
		v.fill(20)

		machine := r.machineOf(1)
		began := time.Now()
		sh(r.t, "kubernetes/cluster.sh off %s %s", *work, machine)

		func() {
			defer sh(r.t, "kubernetes/cluster.sh boot %s %s", *work, machine)

			r.await("Kubernetes notices", func() bool { return !r.isReady(1) })
			noticed := time.Since(began).Round(time.Second)

			last := lastFailure(v.expect("a machine's death", aCrash), began)
			r.t.Logf("%s: the pod left the service after %v, and the last call failed after %v", v.pod, noticed, last)
			if last > trial.limit {
				r.t.Errorf("calls must stop failing within %v", trial.limit)
			}
		}()

		r.await("the pod is back", func() bool { return (r.field(1, ".status.containerStatuses[0].restartCount") != "0") && r.isReady(1) })
		v.expect(fmt.Sprint("the return of machine ", machine), failedCalls)
		r.run("kubectl delete pod %s --grace-period 1", v.pod)
		r.replace(1)
	}
}
