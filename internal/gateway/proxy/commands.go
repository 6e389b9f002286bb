package proxy

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// kind says how a command is executed.
type kind uint8

const (
	refused    kind = iota
	forwarded       // to the owner of its keys' slot; without keys, of slot 0
	splittable      // key by key, if they are in several slots
	local           // by the proxy itself
	everywhere      // on all nodes
	scanning
	watching
	blocking // on a connection of its own
	alone    // on a connection of its own, within the timeout
	roaming  // a script without keys: on one node, or on all
	purging  // DELPREFIX
)

// kinds has the commands of the table.
var kinds = func() (of [command.NumCommands]kind) {
	for id := command.None + 1; id < command.NumCommands; id++ {
		if c := command.ByID(id); c != nil && len(c.KeySpecs) > 0 && !c.Conn && c.Flags&(command.Admin|command.Internal) == 0 {
			if top := cmp.Or(c.Parent, c).ID; top != command.Ring && top != command.HotKeys {
				of[id] = forwarded
			}
		}
	}
	for k, ids := range map[kind][]command.ID{
		forwarded: {command.Exec, command.RingMeta, command.Publish, command.ObjectHelp, command.ScriptHelp, command.CommandCmd, command.CommandCount,
			command.CommandInfo, command.CommandDocs, command.CommandList, command.CommandGetKeys, command.CommandGetKeysAndFlags},
		splittable: {command.MGet, command.MSet, command.Del, command.Unlink, command.Exists, command.Touch},
		local:      {command.Info, command.Time, command.Role, command.ConfigGet, command.ConfigSet, command.ClientTracking, command.RingStep, command.RingOutage},
		everywhere: {command.DBSize, command.Keys, command.RandomKey, command.FlushAll, command.FlushDB, command.SwapDB,
			command.ScriptLoad, command.ScriptExists, command.ScriptFlush, command.ScriptKill},
		purging:  {command.DelPrefix},
		scanning: {command.Scan},
		watching: {command.Watch, command.Unwatch},
	} {
		for _, id := range ids {
			of[id] = k
		}
	}
	return of
}()

// common are the commands that even a fragile upstream knows. Others must not share its connection.
var common = []command.ID{command.Get, command.Set, command.Del, command.MGet, command.MSet, command.PTTL, command.TTL, command.Expire,
	command.PExpire, command.SetEx, command.PSetEx, command.SetNX, command.Incr, command.IncrBy, command.Decr, command.DecrBy, command.Type, command.Persist, command.Exists}

func (p *Proxy) kindOf(cmd *command.Command, args [][]byte) kind {
	if sh := p.sides[New].shape.Load(); namesNoKeys(cmd, args) && (sh == nil || sh.native && sh.sharded()) {
		return roaming
	}
	if cmd.ID != command.None {
		return kinds[cmd.ID]
	}
	k := p.catalog.Load().kinds[cmd]
	if k == blocking && readsStreams(cmd) && wordAt(args, "block") < 0 {
		return forwarded
	}
	return k
}

// isScript also knows the functions of a Redis behind the proxy, which have no row in the table.
func isScript(cmd *command.Command) bool {
	return cmd.ID.Is(command.Script) || (cmd.ID == command.None && strings.HasPrefix(cmd.Name, "fcall"))
}

func readsStreams(cmd *command.Command) bool { return cmd.Name == "xread" || cmd.Name == "xreadgroup" }

func wordAt(args [][]byte, word string) int {
	return slices.IndexFunc(args, func(a []byte) bool { return bytes.EqualFold(a, []byte(word)) })
}

// refusal is the reply to a command of kind refused.
func refusal(cmd *command.Command) string {
	advice := "send it to a node"
	switch cmp.Or(cmd.Parent, cmd).ID {
	case command.Cluster:
		return "ERR This instance has cluster support disabled"
	case command.ACL:
		advice = "change users or aclfile in its configuration"
	case command.Shutdown:
		advice = "stop it with SIGTERM"
	case command.Wait:
		advice = "its clients share their connections to the nodes"
	}
	return "ERR the proxy does not support '" + cmd.FullName() + "'; " + advice
}

// catalog has the commands that only foreign servers know. It is immutable.
type catalog struct {
	byName map[string]*command.Command
	kinds  map[*command.Command]kind
}

// maxForeign bounds the catalog, and maxCommandName its names.
const maxForeign, maxCommandName = 4096, 64

// Lookup implements server.Relay.
func (h handler) Lookup(name []byte) *command.Command {
	var lower [maxCommandName]byte
	if len(name) > len(lower) {
		return nil
	}
	for i, c := range name {
		lower[i] = c
		if 'A' <= c && c <= 'Z' {
			lower[i] += 'a' - 'A'
		}
	}
	return h.catalog.Load().byName[string(lower[:len(name)])]
}

// learn adds a reply to COMMAND to the catalog.
//
// That lets the proxy route the commands of modules and of later Redis releases without knowing them.
func (p *Proxy) learn(reply resp.Value) {
	for {
		was := p.catalog.Load()
		next := &catalog{map[string]*command.Command{}, map[*command.Command]kind{}}
		maps.Copy(next.byName, was.byName)
		maps.Copy(next.kinds, was.kinds)
		for _, row := range reply.Elems {
			name := strings.ToLower(elem(row, 0).Text())
			// Redis lists POST and Host: only to hang up on HTTP requests, which would end a shared
			// connection.
			if command.Lookup([]byte(name)) == nil && next.byName[name] == nil && len(next.kinds) < maxForeign && name != "post" && name != "host:" {
				next.byName[name] = next.add(row, nil)
			}
		}
		if p.catalog.CompareAndSwap(was, next) {
			return
		}
	}
}

// add reads one row of COMMAND. Servers before Redis 7 have only its first six or seven columns.
func (t *catalog) add(row resp.Value, parent *command.Command) *command.Command {
	name, flags := strings.ToLower(elem(row, 0).Text()), texts(elem(row, 2))
	c := &command.Command{Name: name[strings.LastIndexByte(name, '|')+1:], Arity: int(elem(row, 1).Int), Parent: parent,
		FirstKey: int(max(elem(row, 3).Int, 0)), LastKey: int(elem(row, 4).Int), Step: int(max(elem(row, 5).Int, 1)),
		Categories: texts(elem(row, 6)), Tips: texts(elem(row, 7))}
	for flag := command.Flag(1); flag < command.Internal; flag <<= 1 {
		if names := flag.AppendNames(nil); flag != command.NoAuth && len(names) > 0 && slices.Contains(flags, names[0]) {
			c.Flags |= flag
		}
	}
	describeKeys(c, elem(elem(row, 8), 0))
	for _, sub := range elem(row, 9).Elems {
		c.Subs = append(c.Subs, t.add(sub, c))
	}
	switch keyed := c.KeySpecs != nil || c.Flags.Has(command.MovableKeys); {
	case c.Flags.Has(command.Admin), name == "waitaof", name == "migrate":
	case slices.Contains(flags, "blocking") || slices.Contains(c.Categories, "@blocking") || respclient.Blocks(name) || readsStreams(c):
		t.kinds[c] = blocking
	case !keyed && strings.HasPrefix(tip(c, "request_policy:"), "all_"):
		t.kinds[c] = everywhere
	case keyed || !c.Flags.Has(command.Write) || strings.Contains(name, "."): // modules have names such as ft.create
		t.kinds[c] = forwarded
	}
	return c
}

// describeKeys sets KeySpecs from the range of keys or, without one, from the first specification.
func describeKeys(c *command.Command, spec resp.Value) {
	access := []string{"RW", "access", "update"}
	if c.Flags.Has(command.ReadOnly) {
		access = []string{"RO", "access"}
	}
	switch at := int(find(spec, "begin_search", "spec", "index").Int); {
	case c.FirstKey > 0:
		c.KeySpecs = []command.KeySpec{{Flags: access, Index: c.FirstKey, LastKey: -1, Step: c.Step}}
	case at > 0 && find(spec, "find_keys", "type").Text() == "keynum":
		c.KeySpecs = []command.KeySpec{{Flags: access, Index: at, Step: 1, KeyNum: true}}
	}
}

// tip returns the value of a command tip, or "".
func tip(c *command.Command, prefix string) string {
	for _, t := range c.Tips {
		if value, ok := strings.CutPrefix(t, prefix); ok {
			return value
		}
	}
	return ""
}

// elem and find return a part of a reply, or null if it has none.
func elem(v resp.Value, i int) resp.Value {
	if i >= len(v.Elems) {
		return resp.Value{}
	}
	return v.Elems[i]
}

func find(v resp.Value, path ...string) resp.Value {
	for _, name := range path {
		v, _ = v.Find(name)
	}
	return v
}

func texts(v resp.Value) (all []string) {
	for _, e := range v.Elems {
		all = append(all, e.Text())
	}
	return all
}
