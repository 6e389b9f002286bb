package config

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/lib/textfile"
	"github.com/ringcache/ringcache/internal/node/setting"
)

// fileSuffix turns the name of a secret into that of the file which holds it.
const fileSuffix = "-file"

// FileKey returns the key that gives a secret by the path of a file. Nothing is set through it.
func FileKey(secret setting.Key) setting.Key {
	return setting.Key{Name: secret.Name + fileSuffix, Group: secret.Group, Usage: "file that holds " + secret.Name, Kind: setting.Kind{Type: "path"}}
}

func withFileKeys(table []setting.Key) []setting.Key {
	for _, k := range table {
		if k.Secret {
			table = append(table, FileKey(k))
		}
	}
	return table
}

// readSecrets replaces the paths among the values of one source by the secrets in those files.
func readSecrets(source []given) (faults Faults) {
	direct := slices.Clone(source)
	for i, g := range source {
		name, isPath := strings.CutSuffix(g.key.Name, fileSuffix)
		if !isPath {
			continue
		}

		text, err := readSecret(g.text)
		if gives(direct, name) {
			err = fmt.Errorf("%s is given too, by %s; remove one", name, lastOf(direct, name).from)
		}
		if err != nil {
			faults = append(faults, Fault{Where: g.where, Key: g.key.Name, What: err.Error()})
			continue
		}

		key := lookup(name)
		if key.Separator != "" {
			text = strings.ReplaceAll(text, "\n", key.Separator)
		}
		source[i].key = key
		source[i].text = text
	}
	return faults
}

// readSecret refuses an empty file, which would otherwise start a node without its password.
func readSecret(path string) (string, error) {
	text, err := textfile.ReadUpTo(path, maxFile)
	if err != nil {
		return "", fmt.Errorf("%w; name a file that this user can read", err)
	}

	secret := setting.Password(string(text))
	if strings.TrimSpace(secret) == "" {
		return "", fmt.Errorf("%s is empty; write the secret into it", path)
	}
	return secret, nil
}

// passwordsFromFiles fills in the passwords that commands are given as files, among variables by name.
func passwordsFromFiles(values map[string]string, inEnviron map[string]bool) Faults {
	for _, prefix := range []string{ClientPrefix, setting.EnvPrefix} {
		name := prefix + "PASSWORD"
		file := name + "_FILE"
		if inEnviron[name] {
			return nil
		}
		if values[file] == "" {
			continue
		}

		password, err := readSecret(values[file])
		if err != nil {
			return Faults{{Key: "password" + fileSuffix, What: err.Error(), Do: "or set " + ClientPrefix + "PASSWORD"}}
		}
		values[name] = password
		inEnviron[name] = inEnviron[file]
		return nil
	}
	return nil
}

// clusterSecretAmong returns the cluster secret among variables by name, or "". A file that cannot be read is no
// fault: an operator may not be allowed to read it, and needs it only for nodes that have no password.
func clusterSecretAmong(values map[string]string) string {
	key := *lookup("cluster-secret")
	text := values[key.Env()]
	if file := values[key.Env()+"_FILE"]; (text == "") && (file != "") {
		if info, err := os.Stat(file); (err == nil) && info.Mode().IsRegular() { // a pipe is meant for the node
			text, _ = readSecret(file)
		}
	}

	return strings.TrimSpace(text)
}
