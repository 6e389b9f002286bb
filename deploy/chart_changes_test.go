package deploy

import (
	"fmt"
	"regexp"
	"strings"
)

func tryUpgrade(r *release) {
	r.provide("")
	r.run("helm install ringcache %s/earlier/dist/ringcache-*.tgz --wait -f %[1]s/earlier/dist/helm-values.yaml -f deploy/testdata/0.3.0/helm-volumes.yaml %s",
		*work, small)
	v := r.visit("ringcache")
	v.fill(20)

	r.helm(withVolumes + small)
	r.await("the first new pod says how to upgrade", func() bool {
		return strings.Contains(r.field(2, ".status.containerStatuses[0].lastState.terminated.message"), "form no cluster")
	})
	v.expect("a rollout from the last release", closedConnections)

	steps := regexp.MustCompile(`ringcache-[\d.]+\.tgz`).ReplaceAllString(commands(r.t, upgradeGuide, "kubectl delete"), "ringcache-*.tgz")
	r.run("%s %s", steps, small)
	r.rolledOut(3)
	v.expect("the upgrade by a stop of all", failedCalls)
	r.run("helm test ringcache")
}

func tryRevisions(r *release) {
	r.provide("")
	r.install(small + " --set persistence.enabled=false --wait")
	password := r.password()
	v := r.visit("ringcache")
	v.fill(20)

	if _, err := r.try("helm upgrade ringcache dist/ringcache-*.tgz %s", withVolumes); (err == nil) || !strings.Contains(err.Error(), "persistence.enabled=false") {
		r.t.Errorf("want the upgrade of a release without volumes to fail, and to say what to set; got %v", err)
	}

	const values = withoutVolumes + small + " --set existingSecret=ringcache"
	r.helm(values + " --set config.maxvalue=8mb")
	r.await("the first new pod refuses the setting", func() bool {
		return strings.Contains(r.field(2, ".status.containerStatuses[0].lastState.terminated.message"), "maxvalue")
	})
	v.expect("a misspelt setting", closedConnections)

	// A kubelet renews the files of a pod that changes, and otherwise only after a minute.
	r.run("kubectl annotate pod ringcache-0 renew=files")
	v.expect("the renewal of files", nothing)
	r.crash(0)
	v.expect("a crash of a pod of the revision before", aCrash)

	r.helm(values)
	r.rolledOut(3)
	v.expect("the corrected upgrade", closedConnections)
	if r.password() != password {
		r.t.Fatal("the generated Secret must outlive existingSecret")
	}

	r.paste("for pod in")
	r.rolledOut(3)
	v.expect("adding volumes", closedConnections)

	r.replace(0, 1, 2)
	v.expect("deleting all pods", failedCalls)

	r.paste("persistence.enabled=false")
	r.rolledOut(3)
	v.expect("removing the volumes", closedConnections)
	r.run("helm test ringcache")
}

func tryPassword(r *release) {
	const next = "the-next-password"

	r.provide("")
	r.install(small + " --wait")
	old := r.password()
	v := r.visit("ringcache")
	v.fill(20)

	recipe := commands(r.t, "../docs/operate/security.md", "kubectl patch secret")
	deploy := fmt.Sprintf("printf $new >%s/next; mv %[1]s/next %[1]s/password #", v.dir)
	r.run("%s", strings.NewReplacer("$(openssl rand -hex 32)", next, "# Move", deploy).Replace(recipe))
	r.rolledOut(3)
	v.expect("changing the password", closedConnections)

	if _, err := r.try("kubectl exec ringcache-0 -- /ringcache redis-cli -e -h ringcache -a %s ping", old); err == nil {
		r.t.Error("the old password must be refused at the end")
	}
	r.helm("--reuse-values --wait")
	r.run("helm test ringcache")
	if r.password() != next {
		r.t.Error("an upgrade must keep the new password")
	}

	r.run("kubectl patch secret ringcache -p 'stringData: {password: without-the-first-step}'")
	r.replace(2)
	r.awaitFinding("password_refused")
}

func tryTLS(r *release) {
	r.run("kubectl create secret generic ringcache --from-literal=secret=sixteen-bytes-or-more --from-literal=password=given")
	r.run("kubectl create secret generic certs --from-file %s", certificate(r.t))
	r.helm(small + " --wait --set replicaCount=2,existingSecret=ringcache,tlsSecret=certs,persistence.enabled=false")
	r.run("helm test ringcache")

	const client = "kubectl exec -i ringcache-0 -- /ringcache redis-cli -e -c -p 7001 -a given --tls --cacert /tls/ca.crt --cert /tls/tls.crt --key /tls/tls.key"
	r.run("seq -f 'set key:%%g value' 200 | %s", client)
	r.run("kubectl rollout restart statefulset ringcache")
	r.rolledOut(2)

	if found := strings.Count(r.run("seq -f 'get key:%%g' 200 | %s", client), "value"); found != 200 {
		r.t.Errorf("%d keys are left after a rollout, want all 200", found)
	}
}

func tryManifest(r *release) {
	image := r.run("helm template dist/ringcache-*.tgz -s templates/statefulset.yaml | sed -n 's/ *image: //p'")
	r.paste("kubectl create secret", "${image}:"+strings.TrimSpace(read(r.t, "../VERSION")), strings.Trim(image, `"`),
		"| kubectl apply", "| sed 's/pause=60s/pause=2s/; s/2Gi/192Mi/; s/500m/100m/' | kubectl apply --warnings-as-errors")
	r.rolledOut(3)
	v := r.visit("ringcache-proxy")

	r.run("kubectl rollout restart statefulset ringcache")
	r.rolledOut(3)
	v.expect("a rollout", closedConnections)
}
