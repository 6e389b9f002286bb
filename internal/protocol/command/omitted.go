package command

import (
	"slices"
	"strings"
)

// omission is a family of commands that Redis or Valkey has and ring-cache leaves out.
type omission struct {
	names  string // in capitals; one that ends in a dot is the prefix of a module
	reason string // completes "ring-cache has no "
}

var omissions = []omission{
	{"BLPOP BRPOP BLMPOP BLMOVE BRPOPLPUSH BZPOPMIN BZPOPMAX BZMPOP",
		"blocking pops, because a cache that may forget is no queue; poll with the command without the B, or keep job queues on a durable server"},
	{"XACK XACKDEL XADD XAUTOCLAIM XCFGSET XCLAIM XDEL XDELEX XGROUP XIDMPRECORD XINFO XLEN XNACK XPENDING XRANGE XREAD XREADGROUP XREVRANGE XSETID XTRIM",
		"streams, because a cache that may forget is no log; use PUBLISH for messages that may be lost, or keep streams on a durable server"},
	{"GEOADD GEODIST GEOHASH GEOPOS GEORADIUS GEORADIUS_RO GEORADIUSBYMEMBER GEORADIUSBYMEMBER_RO GEOSEARCH GEOSEARCHSTORE",
		"geospatial indexes, because a cache is no database; ask your database and cache its answer"},
	{"PFADD PFCOUNT PFDEBUG PFMERGE PFSELFTEST",
		"HyperLogLogs, because an evicted count cannot be loaded again; use SADD and SCARD, or SETBIT and BITCOUNT, or count on a durable server"},
	{"SORT SORT_RO",
		"SORT, because it reads keys that may be on other nodes; keep the order in a sorted set, or sort in the client"},
	{"VADD VCARD VDIM VEMB VGETATTR VINFO VISMEMBER VLINKS VRANDMEMBER VRANGE VREM VSETATTR VSIM FT.",
		"vector sets and no search, because a cache is no database; ask your database and cache its answer"},
	{"ARCOUNT ARDEL ARDELRANGE ARGET ARGETRANGE ARGREP ARINFO ARINSERT ARLASTITEMS ARLEN ARMGET ARMSET ARNEXT AROP ARRING ARSCAN ARSEEK ARSET",
		"arrays, because other types cover what a cache needs; use a list, or a hash with numbers as fields"},
	{"JSON.",
		"JSON type, because it loads no modules; store the document with SET, or its fields with HSET"},
	{"MODULE BF. CF. CMS. TOPK. TDIGEST. TS. GRAPH. CL.",
		"modules, because native code could stop a node; use a script with EVAL, or keep this data on a server that has the module"},
	{"FUNCTION FCALL FCALL_RO",
		"functions, because a node keeps no code over a restart; send the same Lua code with EVAL"},
	{"SAVE BGSAVE BGREWRITEAOF LASTSAVE WAITAOF",
		"snapshots and no append-only file, because old values must not come back; a node with a data-dir saves its entries when it stops"},
	{"REPLICAOF SLAVEOF SYNC PSYNC REPLCONF FAILOVER SENTINEL",
		"primaries and replicas, because every node owns slots and takes over by itself; set replicas for copies, and use `ringcache import` to copy from Redis"},
	{"MIGRATE RESTORE-ASKING TRIMSLOTS SFLUSH",
		"commands that move or drop slots by hand, because keys follow their slots by themselves; use `ringcache cluster pin` or `weight`, or DUMP and RESTORE for one key"},
	{"CLUSTERSCAN",
		"CLUSTERSCAN, because its proxy does that work; send SCAN to the proxy, or to each node"},
	{"LOLWUT",
		"computer art, because it only caches; INFO server tells the version"},
}

const maxOmittedName = 64

// WhyOmitted says of a command of Redis that ring-cache leaves out why that is, and what to use.
// For any other name it returns "".
func WhyOmitted(name []byte) string {
	if len(name) > maxOmittedName {
		return ""
	}
	family := strings.ToUpper(string(name))
	if dot := strings.IndexByte(family, '.'); dot >= 0 {
		family = family[:dot+1]
	}
	for _, o := range omissions {
		if slices.Contains(strings.Fields(o.names), family) {
			return "ring-cache has no " + o.reason
		}
	}
	return ""
}

// Sender says who usually sends a command that ring-cache lacks, and so what its refusal means.
type Sender uint8

// The senders.
const (
	Application Sender = iota // which then does not work
	Operator                  // or a script for backups or failover
	Prober                    // a tool that looks around, and does without
)

// SenderOf takes a name as INFO commandstats has it, such as "brpop" or "function|list".
func SenderOf(name string) Sender {
	top, _, _ := strings.Cut(name, "|")

	switch top {
	case "function":
		if name == "function|load" {
			return Application
		}
		return Prober
	case "module", "lolwut", "lastsave", "sentinel", "ft._list", "post", "host:":
		return Prober
	case "save", "bgsave", "bgrewriteaof", "replicaof", "slaveof", "sync", "psync", "replconf", "failover",
		"migrate", "restore-asking", "trimslots", "sflush", "client", "cluster", "script":
		return Operator
	}
	return Application
}
