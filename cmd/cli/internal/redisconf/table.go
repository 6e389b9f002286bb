package redisconf

import (
	"maps"
	"slices"
	"strings"
)

// renamed are the directives that are a key by another name. convert adapts the values of some.
var renamed = map[string]string{
	"availability-zone":                 "zone",
	"bind-source-addr":                  "source-addr",
	"busy-reply-threshold":              "lua-time-limit",
	"commandlog-execution-slower-than":  "slowlog-log-slower-than",
	"commandlog-slow-execution-max-len": "slowlog-max-len",
	"loglevel":                          "log-level",
	"maxclients":                        "max-clients",
	"maxmemory":                         "max-memory",
	"maxmemory-policy":                  "policy",
	"requirepass":                       "password",
	"timeout":                           "idle-timeout",
	"tls-ca-cert-file":                  "tls-ca",
	"tls-cert-file":                     "tls-cert",
	"tls-client-cert-file":              "tls-client-cert",
	"tls-client-key-file":               "tls-client-key",
	"tls-key-file":                      "tls-key",
}

// combined are the directives whose meaning depends on others.
const combined = `bind port tls-port tls-protocols dir dbfilename save user include daemonize cluster-enabled`

// severalValues are the directives that are translated and may have more than one value.
const severalValues = `bind save user tls-protocols`

// paths are the directives that name a file, relative to "dir".
const paths = `aclfile logfile pidfile unixsocket tls-ca-cert-file tls-cert-file tls-client-cert-file tls-client-key-file tls-key-file`

// objection says why a directive is not followed, unless it has its harmless value.
type objection struct{ harmless, why string }

const (
	noPrimary    = "a node cannot follow a Redis; remove it, and copy the keys with `ringcache import`; for replicas, run a cluster with replicas 1"
	noQuorum     = "writes are never refused for lack of replicas; remove it, and use WAIT where a write must be replicated"
	noCiphers    = "the ciphers are Go's and cannot be chosen; remove it, or end TLS in a proxy in front"
	noPassphrase = "an encrypted key cannot be read; decrypt it with `openssl pkey`, and remove this"
	noMixedTLS   = "a node cannot serve TCP both with and without TLS; write port 0, and give local clients a unixsocket"
	noAnnounce   = "is not read; give the host and port as advertise instead"
)

// refused are the directives without which data would be less safe, or access wider, than the user believes.
var refused = map[string]objection{
	"acl-pubsub-default":        {"resetchannels", "users start without channels; remove it, and add &* to the users that need them"},
	"appendonly":                {"no", "there is no append-only file, so a crash loses the keys; if they are a cache, write appendonly no, and dir keeps them over a clean restart"},
	"cluster-announce-hostname": {"", noAnnounce},
	"cluster-announce-ip":       {"", noAnnounce},
	"cluster-announce-port":     {"0", noAnnounce},
	"cluster-announce-tls-port": {"0", noAnnounce},
	"cluster-port":              {"0", "is not read; give the address for gossip as gossip-addr instead"},
	"loadmodule":                {"", "modules cannot be loaded; remove it if no client uses the module's commands"},
	"min-replicas-to-write":     {"0", noQuorum},
	"min-slaves-to-write":       {"0", noQuorum},
	"preload-file":              {"", "is not read; remove it, and name an RDB file with dir and dbfilename, or copy the keys with `ringcache import`"},
	"rdma-port":                 {"0", "there is no RDMA; remove it, and connect by TCP"},
	"rename-command":            {"", "a single node can remove a command, with \"\" as the new name, but none can be renamed; deny it instead, as in: user default on >PASSWORD ~* &* +@all -flushall -config"},
	"replicaof":                 {"no one", noPrimary},
	"sentinel":                  {"no", "there is no Sentinel; run a cluster with replicas 1, which fails over by itself"},
	"slaveof":                   {"no one", noPrimary},
	"socket-mark-id":            {"0", "sockets are not marked; remove it, and let the firewall match the port"},
	"tls-auth-clients-user":     {"off", "a certificate does not choose the user; remove it, and let clients send AUTH"},
	"tls-ca-cert-dir":           {"", "a directory is not read; join its certificates into one tls-ca-cert-file"},
	"tls-ciphers":               {"", noCiphers},
	"tls-ciphersuites":          {"", noCiphers},
	"tls-client-key-file-pass":  {"", noPassphrase},
	"tls-expected-peer-name":    {"", "a certificate's names are not compared with a list; remove it, and let tls-ca-cert-file trust only the peers"},
	"tls-groups":                {"", noCiphers},
	"tls-key-file-pass":         {"", noPassphrase},
	"unixsocketgroup":           {"", "the group is not changed; remove it, and put the socket into a setgid directory of that group"},
}

// replaced are the directives whose job is done in another way. Each gets a warning.
var replaced = map[string]objection{
	"client-query-buffer-limit": {"1gb", "max-value and buffer-limit bound what clients send"},
	"maxmemory-clients":         {"0", "buffer-limit bounds the memory of all clients"},
	"proto-max-bulk-len":        {"", "max-value bounds the size of a value"},
	"shutdown-on-sigint":        {"default", "save decides whether a stop keeps the keys"},
	"shutdown-on-sigterm":       {"default", "save decides whether a stop keeps the keys"},
	"syslog-enabled":            {"no", "the log goes to stderr or to logfile"},
}

// meaningless are the directives that tune parts of Redis which ring-cache does not have, or has in
// another form. They include those of old releases, whose files are still in use.
const meaningless = `acllog-max-len active-expire-effort activedefrag activerehashing always-show-logo
	aof_rewrite_cpulist appenddirname appendfilename appendfsync backupdirname bgsave-cpulist bgsave_cpulist bio-cpulist bio_cpulist
	bitmap-default-roaring client-output-buffer-limit config-rewrite-source-aware crash-log-enabled crash-memcheck-enabled disable-thp
	dual-channel-replication-enabled dynamic-hz enable-module-command enable-protected-configs events-per-io-thread
	extended-redis-compatibility glueoutputbuf gopher-enabled hash-seed hide-user-data-from-log hll-sparse-max-bytes hz
	ignore-warnings import-mode io-threads io-threads-client-types io-threads-do-reads jemalloc-bg-thread key-memory-histograms latency-tracking
	latency-tracking-info-percentiles lfu-decay-time lfu-log-factor list-compress-depth locale-collate
	log-timestamp-format lookahead lua-replicate-commands masterauth masteruser
	max-new-connections-per-cycle max-new-tls-connections-per-cycle maxmemory-eviction-tenacity maxmemory-samples
	min-replicas-max-lag min-slaves-max-lag mptcp no-appendfsync-on-rewrite off-cpu-tracking oom-score-adj oom-score-adj-values
	prefetch-batch-max-size primaryauth primaryuser proc-title-template propagation-error-behavior rdbchecksum
	rdbcompression sanitize-dump-payload server-cpulist server_cpulist set-proc-title shutdown-timeout
	stop-writes-on-bgsave-error supervised syslog-facility syslog-ident tcp-backlog tcp-keepalive
	tls-auto-reload-interval tls-cluster tls-dh-params-file tls-prefer-server-ciphers tls-replication
	cluster-blacklist-ttl cluster-compatibility-sample-ratio cluster-databases cluster-link-sendbuf-limit
	cluster-manual-failover-timeout cluster-migration-barrier cluster-node-timeout cluster-preferred-endpoint-type
	cluster-require-full-coverage replica-full-sync-buffer-limit replica-lazy-flush replica-priority replica-read-only
	replica-serve-stale-data`

// meaninglessFamilies begin the names of more such directives.
const meaninglessFamilies = `active-defrag- aof- array- auto-aof- backup- cluster-allow- cluster-announce- cluster-config-
	cluster-replica- cluster-slave- cluster-slot-migration- hash-max- hash-min-template- hash-rdb-load- lazyfree- list-max- rdb- rdma- repl-
	replica-announce replica-ignore- set-max- slave- slot-migration- slowlog-entry- stream- tls-session- vm- vset- zset-max-`

func among(list, name string) bool { return slices.Contains(strings.Fields(list), name) }

func isMeaningless(name string) bool {
	inFamily := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
	return among(meaningless, name) || slices.ContainsFunc(strings.Fields(meaninglessFamilies), inFamily)
}

// names lists the directives of this file, without the families.
func names() []string {
	all := strings.Fields(combined + " " + meaningless)
	all = slices.AppendSeq(all, maps.Keys(renamed))
	all = slices.AppendSeq(all, maps.Keys(refused))
	all = slices.AppendSeq(all, maps.Keys(replaced))
	slices.Sort(all)
	return all
}

// Knows reports whether a name is one of Redis's. It leaves out those that are a key with the same meaning.
func Knows(name string) bool { return slices.Contains(names(), name) || isMeaningless(name) }

// Objections returns, by name, why a node would refuse settings that a running server reports.
func Objections(config map[string]string) map[string]string {
	isOn := func(port string) bool { return config[port] != "" && config[port] != "0" }

	found := map[string]string{}
	for name, o := range refused {
		dormant := (strings.HasPrefix(name, "tls-") && !isOn("tls-port")) || (strings.HasPrefix(name, "cluster-") && config["cluster-enabled"] != "yes")
		if value := config[name]; value != "" && !strings.EqualFold(value, o.harmless) && !dormant {
			found[name] = o.why
		}
	}

	if isOn("port") && isOn("tls-port") {
		found["tls-port"] = noMixedTLS
	}
	return found
}
