package config

import "testing"

// Redis 8.12 has these too. Its stock file sets none of them, but a user's file may.
func TestOptionalDirectivesOfNewerRedisAreIgnoredOrRefusedWithAReason(t *testing.T) {
	t.Chdir(t.TempDir())
	const tls = "\ntls-port 1\nport 0\ntls-cert-file c\ntls-key-file k"

	for text, want := range map[string]string{
		"bitmap-default-roaring no":                  "no effect here: bitmap-default-roaring",
		"config-rewrite-source-aware yes":            "no effect here: config-rewrite-source-aware",
		"io-threads-client-types normal replication": "no effect here: io-threads-client-types",
		"tls-groups prime256v1":                      "no effect here: tls-groups",
		"tls-groups prime256v1" + tls:                "configuration: |cannot be chosen",
		"tls-expected-peer-name cache" + tls:         "configuration: |trust only the peers",
		"preload-file rdb:/backup.rdb":               "configuration: |dbfilename",
	} {
		expect(t, Input{File: save(t, "redis.conf", text)}, want)
	}
}
