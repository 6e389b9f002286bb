package cli

import (
	"path/filepath"
	"strings"
	"testing"
)

const filesOf030 = "deploy/testdata/0.3.0/"

// Flags override only what the processes of a test cannot take from the files, since they share a machine.
func TestProductionFilesOfRelease030StartAClusterAndAProxy(t *testing.T) {
	files, err := filepath.Abs(repository + filesOf030)
	if err != nil {
		t.Fatal(err)
	}

	base := freePorts(t, 4)
	addrs := []string{devAddr(base), devAddr(base + 1), devAddr(base + 2)}
	for _, addr := range addrs {
		start(t, command(t, secretsOfARecipe, "serve", "--config", filepath.Join(files, "ringcache.yaml"), "--addr", addr,
			"--seeds", strings.Join(addrs, ","), "--admin", "127.0.0.1:0", "--data-dir", t.TempDir(), "--max-memory", "32mb"))
	}
	runTo(t, exitOK, command(t, []string{"RINGCLI_PASSWORD=secret"}, "cluster", "wait", "--healthy", "--nodes", "3", "--addr", addrs[0]))

	proxy := devAddr(base + 3)
	start(t, command(t, []string{"RINGCACHE_UPSTREAM_PASSWORD=secret"}, "proxy", "--config", filepath.Join(files, "proxy.yaml"),
		"--addr", proxy, "--upstream", strings.Join(addrs, ","), "--admin", "127.0.0.1:0"))
	contains(t, call(t, proxy, "MSET a 1 b 2"), "+OK")
}

func TestChartValuesOfRelease030StartANode(t *testing.T) {
	base := freePorts(t, 2)
	args := []string{"serve", "--max-memory", "32mb"}

	for _, file := range []string{"helm-values.yaml", "helm-volumes.yaml", "helm-unsharded.yaml"} {
		var values struct{ Config map[string]string }
		parseRecipe(t, readRecipe(t, filesOf030+file), &values)

		for key, value := range values.Config {
			args = append(args, "--"+key+"="+value)
		}
	}

	start(t, command(t, nil, append(args, "--addr", devAddr(base), "--proxy-addr", devAddr(base+1))...))
	contains(t, call(t, devAddr(base+1), "SET a 1"), "+OK")
}
