package deploy

import (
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

		"persistence.size=9Gi":                                   `storage: "9Gi"`,
		"config.data-dir=/keys":                                  `mountPath: "/keys"`,
		"podSecurityContext.fsGroup=7":                           "fsGroup: 7\n",
		"persistence.setGroup=false":                             "securityContext:\n        runAsNonRoot",
		"config.data-dir=off":                                    "set persistence.enabled=false",
		"extraEnv[0].name=RINGCACHE_USERS":                       "key: password}}\n            - name: RINGCACHE_EXPECTED_MEMBERS",
		"config.proxy-addr=:6379,config.memcached-addr=:11211":   "[{port: 7001}, {port: 11211}, {port: 6379}]",
		"networkPolicy.twins[0].ipBlock.cidr=10.8.0.0/16":        "cidr: 10.8.0.0/16",
		"monitoring.podMonitor=true,monitoring.labels.release=p": "\n    release: p\n",
	} {
		if out, _ := shell("helm template x helm --set %s 2>&1", set); !strings.Contains(out, want) {
			t.Errorf("%s: want %q in\n%s", set, want, out)
		}
	}
}

// DESIGN.md lists the events of each.
func TestChartInKubernetes(t *testing.T) {
	needs(t, "helm")
	if *work == "" {
		t.Fatal("this test needs a cluster: run make try-chart")
	}

	for _, trial := range []struct {
		name string
		run  func(*release)
	}{
		{"storage", tryWithoutStorageClass},
		{"tls", tryTLS},
		{"manifest", tryManifest},
		{"volumes", tryVolumes},
		{"stop", tryStopOfAll},
		{"upgrade", tryUpgrade},
		{"revisions", tryRevisions},
		{"password", tryPassword},
		{"late", tryLateAdmission},
		{"pending", tryPendingPod},
		{"machine", tryDeadMachine},
		{"unsharded", tryUnsharded},
		{"full", tryFullPods},
	} {
		t.Run(trial.name, func(t *testing.T) { trial.run(newRelease(t)) })
	}
}
