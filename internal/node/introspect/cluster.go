package introspect

import (
	"net"
	"strconv"

	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/exec"
	"github.com/ringcache/ringcache/internal/transport/server"
)

const (
	errNotInteger = "ERR value is not an integer or out of range"
	maxKeysInSlot = 1 << 20 // GETKEYSINSLOT answers at most so many keys

	placedByRing = "ERR slots are placed by the ring, not by commands: start a node with this one among its seeds to add it, " +
		"drain it (SIGTERM) to remove it, set weights to shift load"
)

// refusals answer the subcommands that change what the ring decides.
var refusals = map[command.ID]string{
	command.ClusterAddSlots:            placedByRing,
	command.ClusterAddSlotsRange:       placedByRing,
	command.ClusterDelSlots:            placedByRing,
	command.ClusterDelSlotsRange:       placedByRing,
	command.ClusterSetSlot:             placedByRing,
	command.ClusterFlushSlots:          placedByRing,
	command.ClusterFailover:            "ERR nobody is promoted by command: when a node dies, the ring gives its slots to others by itself, with their copies if there are any",
	command.ClusterReplicate:           "ERR every node is an owner: start a node with this one among its seeds to add it",
	command.ClusterForget:              "ERR members are forgotten by themselves: drain the node (SIGTERM); a dead one is out within seconds",
	command.ClusterReset:               "ERR a node cannot be reset: stop it, remove its data directory and start it again",
	command.ClusterBumpEpoch:           "ERR epochs follow the members and cannot be set",
	command.ClusterSetConfigEpoch:      "ERR epochs follow the members and cannot be set",
	command.ClusterSaveConfig:          "ERR there is no cluster file: the members tell each other",
	command.ClusterCountFailureReports: "ERR failures are detected by gossip, without reports per node",
}

var clusterHelp = []string{
	"CLUSTER <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
	"COUNTKEYSINSLOT <slot>", "    Return the number of keys in <slot>.",
	"GETKEYSINSLOT <slot> <count>", "    Return key names stored by current node in a slot.",
	"INFO", "    Return information about the cluster.",
	"KEYSLOT <key>", "    Return the hash slot for <key>.",
	"LINKS", "    Return information about all network links between this node and its peers.",
	"MEET <ip> <port> [<bus-port>]", "    Connect nodes into a working cluster.",
	"MYID", "    Return the node id.",
	"MYSHARDID", "    Return the node's shard id.",
	"NODES", "    Return cluster configuration seen by node.",
	"REPLICAS <node-id>", "    Return <node-id> replicas.",
	"SLOT-STATS SLOTSRANGE <start-slot> <end-slot>", "    Return the keys and bytes of slots that this node owns, and with cluster-slot-stats-enabled the time and traffic of their commands.",
	"SLOT-STATS ORDERBY <metric> [LIMIT <limit>] [ASC | DESC]", "    Return the slots with most or least of key-count, memory-bytes, cpu-usec, network-bytes-in or network-bytes-out.",
	"SLOTS", "    Return information about slots range mappings.",
	"SHARDS", "    Return information about slot range mappings and the nodes associated with them.",
	"HELP", "    Print this help.",
}

// cluster answers CLUSTER.
func (s *Service) cluster(c service.Caller, cmd *command.Command, args [][]byte, w *resp.Writer) {
	if text, ok := refusals[cmd.ID]; ok {
		w.Error(text)
		return
	}
	t := s.o.Node.Topology()
	switch cmd.ID {
	case command.ClusterSlots, command.ClusterShards, command.ClusterNodes:
		kind := t.kindOf(c, cmd)
		text := t.reply(kind, w.Proto)
		if session, ok := c.(*server.Session); ok {
			session.ExpectShared(w, &t.encoded(kind, w.Proto).text)
		}
		w.Raw(text)
	case command.ClusterInfo:
		w.Verbatim("txt", s.ClusterInfo())
	case command.ClusterMyID, command.ClusterMyShardID:
		w.BulkString(t.self.String())
	case command.ClusterKeySlot:
		w.Int(int64(ring.Slot(args[2])))
	case command.ClusterCountKeysInSlot:
		s.countKeysInSlot(c.DB(), args, w)
	case command.ClusterGetKeysInSlot:
		s.keysInSlot(c.DB(), args, w)
	case command.ClusterSlotStats:
		s.slotStats(args, w)
	case command.ClusterMeet:
		s.meetCommand(args, w)
	case command.ClusterLinks:
		s.links(t, w)
	case command.ClusterReplicas, command.ClusterSlaves:
		replicas(t, args[2], w)
	case command.ClusterHelp:
		help(w, clusterHelp)
	default:
		exec.UnknownSubcommand(w, command.ByID(command.Cluster), args[1])
	}
}

// quickMembers is up to how many members a table is encoded quickly enough for an event loop.
const quickMembers = 64

// table answers CLUSTER SLOTS, SHARDS and NODES on the event loop. After a crash all clients ask at
// once, and on workers each would hold a copy of the reply.
func (s *Service) table(c service.Caller, cmd *command.Command, args [][]byte, w *resp.Writer, mayWait bool) (done bool) {
	t := s.o.Node.Topology()
	if !mayWait && t.view.Len() > quickMembers && !t.encoded(t.kindOf(c, cmd), w.Proto).done.Load() {
		return false
	}

	s.Execute(c, cmd, args, w)
	return true
}

// kindOf returns which reply a caller gets to one of those.
func (t *Topology) kindOf(c service.Caller, cmd *command.Command) int {
	switch {
	case cmd.ID == command.ClusterShards:
		return replyShards
	case cmd.ID == command.ClusterNodes:
		return replyNodes
	case t.view.Unsharded(): // a client that knew only the owner could ask nobody once that has died
		return replyCopies
	case !c.ReadOnly() || t.replicas == 0:
		return replySlots
	case native(c):
		return replyCopies
	}
	return replyFramed
}

func validSlot(v int64) bool { return v >= 0 && v < ring.Slots }

func (s *Service) countKeysInSlot(db dbkey.DB, args [][]byte, w *resp.Writer) {
	slot, ok := resp.ParseInt(args[2])
	switch {
	case !ok:
		w.Error(errNotInteger)
	case !validSlot(slot):
		w.Error("ERR Invalid slot")
	default:
		keys := int64(0)
		if s.o.Engine.Serving(uint16(slot)) { // else they are kept for another node, which counts them
			keys = s.o.Engine.CountInSlot(db, uint16(slot))
		}
		w.Int(keys)
	}
}

func (s *Service) keysInSlot(db dbkey.DB, args [][]byte, w *resp.Writer) {
	number, ok := resp.ParseInt(args[2])
	count, isInt := resp.ParseInt(args[3])
	if !ok || !isInt {
		w.Error(errNotInteger)
		return
	}
	if !validSlot(number) || count < 0 {
		w.Error("ERR Invalid slot or number of keys")
		return
	}
	mark, found := len(w.Buf), 0
	if !s.o.Engine.Serving(uint16(number)) { // see countKeysInSlot
		count = 0
	}
	most := int(min(count, maxKeysInSlot, s.o.Engine.CountInSlot(db, uint16(number))))
	for at, done := uint64(0), false; found < most && !done && !w.Over(mark); {
		at, done = s.o.Engine.SlotKeys(uint16(number), at, most-found, func(name []byte) {
			if in, key := dbkey.Split(name); in == db && found < most && !w.Over(mark) {
				w.Bulk(key)
				found++
			}
		})
	}
	if exec.TooLong(w, mark) {
		return
	}
	var room [16]byte
	head := resp.Writer{Buf: room[:0], Proto: w.Proto}
	head.Array(found)
	w.Insert(mark, head.Buf)
}

// meetCommand contacts the node at an address in the background, as Redis does.
func (s *Service) meetCommand(args [][]byte, w *resp.Writer) {
	host, port := string(args[2]), string(args[3])
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil || number == 0 || host == "" || len(host) > topology.MaxHost {
		w.Error("ERR Invalid node address specified: " + host + ":" + port)
		return
	}
	if !s.o.Node.Meet(net.JoinHostPort(host, port)) {
		w.Error("ERR this node stands alone: it has no cluster to meet others in")
		return
	}
	w.Simple("OK")
}

// links lists the links that this node keeps to its peers.
func (s *Service) links(t *Topology, w *resp.Writer) {
	var to []string
	for _, addr := range s.o.Node.Linked() {
		for i := range t.view.Len() {
			if m := t.view.Member(i); m.Addr() == addr && m.ID != t.self {
				to = append(to, m.ID.String())
			}
		}
	}
	w.Array(len(to))
	for _, id := range to {
		writeMap(w, "direction", "to", "node", id, "create-time", s.started.UnixMilli(), "events", "rw",
			"send-buffer-allocated", 0, "send-buffer-used", 0)
	}
}

// replicas answers that a known node has none.
func replicas(t *Topology, id []byte, w *resp.Writer) {
	node, err := topology.ParseNodeID(string(id))
	if _, known := t.view.Index(node); err != nil || !known {
		w.Error("ERR Unknown node " + string(id[:min(len(id), 64)]))
		return
	}
	w.Array(0)
}

// native reports whether a caller is a peer or the SDK.
func native(c service.Caller) bool { return c.IsPeer() || c.TriesAgain() }
