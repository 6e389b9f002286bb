package deploy

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

var work = flag.String("kubernetes", "", "the folder in which kubernetes/cluster.sh runs a cluster")

const (
	guide = "../docs/start/containers.md"

	withVolumes    = "-f deploy/production/helm-values.yaml"
	withoutVolumes = withVolumes + " --set persistence.enabled=false"

	// small makes pods that are quickly filled and replaced.
	small = " --set resources.limits.memory=192Mi,resources.requests.cpu=100m,rolloutPauseSeconds=2"

	// clientMachine runs the applications, and no pod of the cache.
	clientMachine = "node4"
)

// release is a namespace for one release, which is called ringcache.
type release struct {
	t         *testing.T
	namespace string
	dir       string
}

func newRelease(t *testing.T) *release {
	r := &release{t: t, namespace: filepath.Base(t.Name())}
	r.dir = filepath.Join(*work, "state", "releases", r.namespace)

	// The namespace is that of the commands' context, so that those of the manual run as they are written.
	sh(t, "mkdir -p %s; kubernetes/cluster.sh run %s kubectl config view --flatten >%[1]s/kubeconfig; chmod 600 %[1]s/kubeconfig", r.dir, *work)
	r.run("kubectl config set-context --current --namespace %s", r.namespace)
	r.run("kubectl taint node %s clients=:NoSchedule --overwrite; kubectl create namespace %s", clientMachine, r.namespace)
	r.restrict(true)

	t.Cleanup(func() {
		if t.Failed() {
			out, _ := r.try(`kubectl get pods,pvc -o wide; kubectl get events | tail -n 20
				for pod in $(kubectl get pods -o name); do echo $pod; kubectl logs $pod --all-containers --tail 40 || true; done`)
			t.Log(out)
		}

		r.run("kubectl delete statefulset --all; kubectl delete pods --all --grace-period 1; kubectl delete namespace %s", r.namespace)
		r.run("kubectl delete pv -l release=%s; rm -rf %s", r.namespace, r.dir)
	})

	return r
}

// try runs a script in the project's root, where kubectl and helm reach the namespace.
func (r *release) try(format string, args ...any) (string, error) {
	script := fmt.Sprintf("export KUBECONFIG=%s/kubeconfig; cd ..; ", r.dir) + fmt.Sprintf(format, args...)

	return shell("kubernetes/cluster.sh run %s bash -ec '%s'", *work, strings.ReplaceAll(script, "'", `'\''`))
}

func (r *release) run(format string, args ...any) string {
	r.t.Helper()

	out, err := r.try(format, args...)
	check(r.t, err)
	return out
}

// paste runs a block of the guide, with the chart that make dist has built. Pairs of texts are replaced in it.
func (r *release) paste(piece string, pairs ...string) {
	r.t.Helper()

	block := regexp.MustCompile(`ringcache-[\d.]+\.tgz`).ReplaceAllString(commands(r.t, guide, piece), "ringcache-*.tgz")
	r.run("%s", strings.NewReplacer(pairs...).Replace(block))
}

// install runs the guide's command, with further flags.
func (r *release) install(flags string) {
	r.t.Helper()

	r.paste("helm install", "image=registry.example.com/", "image=", "skopeo", ":", "helm-values.yaml", "helm-values.yaml "+flags)
}

// helm installs or upgrades the release.
func (r *release) helm(flags string) {
	r.t.Helper()
	r.run("helm upgrade --install ringcache dist/ringcache-*.tgz %s", flags)
}

// restrict turns the Pod Security Standard "restricted" on or off for new pods.
func (r *release) restrict(on bool) {
	level := map[bool]string{true: "restricted", false: "privileged"}[on]
	r.run("kubectl label namespace %s --overwrite pod-security.kubernetes.io/enforce=%s 2>&1", r.namespace, level)
}

func (r *release) apply(manifest string) {
	r.t.Helper()
	r.run("kubectl apply -f - <<'END'\n%s\nEND", manifest)
}

// provide makes a volume for each of five pods, which every machine can mount. Like a new disk, it belongs to root.
func (r *release) provide(class string) {
	for pod := range 5 {
		sh(r.t, "mkdir -m 755 %s", r.disk(pod))
		r.apply(fmt.Sprintf(`{apiVersion: v1, kind: PersistentVolume, metadata: {name: %[1]s-%[2]d, labels: {release: %[1]s}}, spec: {
			storageClassName: %[3]q, accessModes: [ReadWriteOnce], capacity: {storage: 2Gi}, local: {path: %[4]q},
			claimRef: {namespace: %[1]s, name: data-ringcache-%[2]d},
			nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}}}`,
			r.namespace, pod, class, r.disk(pod)))
	}
}

func (r *release) disk(pod int) string { return fmt.Sprint(r.dir, "/disk", pod) }

// field returns a part of a pod, or "" if there is no such pod.
func (r *release) field(pod int, path string) string {
	return r.run("kubectl get pod ringcache-%d --ignore-not-found -o jsonpath='{%s}'", pod, path)
}

func (r *release) isReady(pod int) bool {
	return r.field(pod, `.status.conditions[?(@.type=="Ready")].status`) == "True"
}

// machineOf returns the number by which cluster.sh knows the machine of a pod.
func (r *release) machineOf(pod int) string {
	return strings.TrimPrefix(r.field(pod, ".spec.nodeName"), "node")
}

func (r *release) password() string {
	return r.run("kubectl get secret ringcache -o jsonpath='{.data.password}' | base64 -d")
}

// await polls at a pace that leaves the processors to the pods.
func (r *release) await(what string, done func() bool) {
	r.t.Helper()

	check(r.t, proc.PollEach(r.t.Context(), 2*time.Second, 10*time.Minute, func(context.Context) error {
		if !done() {
			return fmt.Errorf("waiting until %s", what)
		}
		return nil
	}))
}

// rolledOut waits until so many pods of the latest revision are ready, and no others are left.
func (r *release) rolledOut(pods int) {
	r.t.Helper()

	r.await(fmt.Sprint(pods, " pods are ready"), func() bool {
		var set struct {
			Metadata struct{ Generation int }
			Status   struct{ ObservedGeneration, Replicas, ReadyReplicas, UpdatedReplicas int }
		}
		check(r.t, json.Unmarshal([]byte(r.run("kubectl get statefulset ringcache -o json")), &set))

		s := set.Status
		return (s.ObservedGeneration == set.Metadata.Generation) && (s.Replicas == pods) && (s.ReadyReplicas == pods) && (s.UpdatedReplicas == pods)
	})
}

// replace deletes pods in good order, and waits until all three are ready again.
func (r *release) replace(pods ...int) {
	r.t.Helper()

	names := ""
	for _, pod := range pods {
		names += fmt.Sprint(" ringcache-", pod)
	}
	r.run("kubectl delete pod %s", names)

	for _, pod := range pods {
		r.await("the pod is replaced", func() bool { return r.isReady(pod) })
	}
	r.rolledOut(3)
}

// crash kills the process of a pod, and waits until it has been started again and is ready.
func (r *release) crash(pod int) {
	r.t.Helper()

	const restarts = ".status.containerStatuses[0].restartCount"
	before := r.field(pod, restarts)
	container := filepath.Base(r.field(pod, ".status.containerStatuses[0].containerID"))
	sh(r.t, "kubernetes/cluster.sh on %s %s ctr -n k8s.io tasks kill -s KILL %s", *work, r.machineOf(pod), container)

	r.await("the pod has restarted", func() bool { return r.field(pod, restarts) != before })
	r.await("the restarted pod is ready", func() bool { return r.isReady(pod) })
}

type clusterStatus struct {
	Keys        int
	Bytes       int64
	MemoryLimit int64 `json:"memory_limit"`
	Finding     struct{ Rule, Level, Title string }
}

// status asks the first pod.
func (r *release) status() (s clusterStatus) {
	r.t.Helper()

	// The exit code tells the state, which a test may well expect to be bad.
	out := r.run("kubectl exec ringcache-0 -- /ringcache cluster status -o json || true")
	check(r.t, json.Unmarshal([]byte(out), &s))
	return s
}

func (r *release) awaitFinding(rule string) {
	r.t.Helper()

	began := time.Now()
	r.await("the finding is "+rule, func() bool { return r.status().Finding.Rule == rule })
	r.t.Logf("after %v: %+v", time.Since(began).Round(time.Second), r.status().Finding)
}
