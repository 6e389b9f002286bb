package redisconf

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/transport/acl"
)

// Context is what a translation has to know of the rest of the configuration.
type Context struct {
	Keys     []string // ring-cache's own, which may stand among the directives
	Defaults bool     // Redis's defaults apply to what nobody gives
	Addr     string   // supplies the host or port that no directive gives
	Seeded   bool     // the node is told where to find a cluster
	OwnDir   bool     // ring-cache's own settings say what becomes of the entries at a stop
	InImage  bool     // the defaults are those of Redis's image
}

// Setting is a value for a key, and the directive that it comes from.
type Setting struct {
	Key, Value string
	From       Directive
}

// Result is what the directives mean for ring-cache.
type Result struct {
	Settings   []Setting // within a layer, a later one wins
	Listening  Listening
	TLSPort    Directive // that has turned TLS on, if any
	Daemonize  bool
	Dir        string       // Redis's working directory; "" is that of the process
	Save       string       // the save points, if they give the node a data directory
	NodeDir    string       // the node's directory in Dir, whether or not it saves there
	Snapshot   string       // Redis's file, if a first start should load it; it may not exist
	Bind       string       // as it was written
	Disabled   []command.ID // by rename-command
	Ignored    []string     // the names of the directives without a meaning here
	Warnings   []string
	Faults     []Fault
	Incomplete bool // a line or a file could not be read, so the settings may name another server
}

type translation struct {
	*Source
	Context
	Result

	last map[string]Directive // by name; as in Redis, it overrides the earlier ones
}

// Translate turns the directives into settings. It may be called once.
func (s *Source) Translate(c Context) Result {
	t := &translation{Source: s, Context: c, last: map[string]Directive{}}
	s.Directives = slices.DeleteFunc(s.Directives, t.malformed)
	t.Incomplete = len(s.faults) > 0
	lastAt := map[string]int{}
	for i, d := range s.Directives {
		t.last[d.Name] = d
		lastAt[d.Name] = i
	}

	t.mode()
	port := t.listen()
	t.persistence(port)
	t.users()
	t.Daemonize = t.isYes("daemonize")
	t.Dir = s.dir
	t.Bind = t.last["bind"].value()

	for i, d := range s.Directives {
		if lastAt[d.Name] == i || among("rename-command loadmodule", d.Name) {
			t.translate(d)
		}
	}

	t.Faults = s.faults
	return t.Result
}

// malformed refuses an unknown name, or a wrong number of values.
func (t *translation) malformed(d Directive) bool {
	own := slices.Contains(t.Keys, d.Name)
	translated := own || renamed[d.Name] != "" || among(combined, d.Name)

	switch {
	case setting.IsRemoved(d.Name):
		t.refuse(d, "this key was removed; %s", setting.SeeChangelog)
	case !own && !Knows(d.Name):
		advice := "remove it if the cache can do without"
		if near := setting.Suggest(d.Name, append(names(), t.Keys...)); near != "" {
			advice = fmt.Sprintf("did you mean %q?", near)
		}
		t.refuse(d, "unknown directive; %s", advice)
	case len(d.Args) == 0 && !among("save sentinel", d.Name):
		t.refuse(d, "has no value; give one or remove it")
	case len(d.Args) > 1 && translated && !among(severalValues, d.Name):
		t.refuse(d, "takes one value, not %d; put a value with spaces in quotes, and a comment on a line of its own", len(d.Args))
	default:
		return false
	}
	return true
}

// translate handles a directive that stands by itself.
func (t *translation) translate(d Directive) {
	refusal, isRefused := refused[d.Name]
	substitute, isReplaced := replaced[d.Name]
	dormant := (strings.HasPrefix(d.Name, "tls-") && !t.TLSPort.given()) || (strings.HasPrefix(d.Name, "cluster-") && !t.Seeded)

	switch {
	case among(combined, d.Name):
	case dormant && Knows(d.Name):
		t.Ignored = append(t.Ignored, d.Name)
	case d.Name == "rename-command" && len(d.Args) == 2 && d.Args[1] == "" && !t.Seeded:
		t.disable(d)
	case isRefused:
		if !strings.EqualFold(d.value(), refusal.harmless) {
			t.refuse(d, "%s", refusal.why)
		}
	case isReplaced && !strings.EqualFold(d.value(), substitute.harmless):
		t.warn(d, "is not applied: %s", substitute.why)
	case isReplaced || isMeaningless(d.Name):
		t.Ignored = append(t.Ignored, d.Name)
	default:
		t.set(cmp.Or(renamed[d.Name], d.Name), t.convert(d), d)
	}
}

// disable handles a rename-command that removes a command.
func (t *translation) disable(d Directive) {
	name := []byte(d.Args[0])
	cmd := command.Lookup(name)

	switch {
	case cmd != nil:
		t.Disabled = append(t.Disabled, cmd.ID)

		// KEYS is removed because it is slow, and SCAN still lists the keys. Unlike in an ACL, nobody could allow ours again.
		if cmd.ID != command.Keys {
			t.Disabled = append(t.Disabled, command.OwnEquivalents(cmd.ID)...)
		}
	case command.WhyOmitted(name) == "":
		t.refuse(d, "there is no command %.64q; correct the name", name)
	}
}

var logLevels = map[string]string{"verbose": "info", "notice": "info", "warning": "warn", "nothing": "error"}

// convert returns the value of a directive as its key takes it.
func (t *translation) convert(d Directive) string {
	value := d.value()
	word := strings.ToLower(value)
	number, err := strconv.ParseInt(value, 10, 64)

	switch {
	case d.Name == "logfile" && word == "stdout": // as in old files
		return ""
	case among(paths, d.Name):
		return t.path(value)
	case d.Name == "loglevel":
		return cmp.Or(logLevels[word], value)
	case d.Name == "log-format" && among("legacy logfmt", word):
		return "text"
	case d.Name == "timeout" && err == nil:
		return value + "s"
	case d.Name == "tracking-table-max-keys" && value == "0":
		return strconv.Itoa(1 << 30)
	case strings.HasSuffix(d.Name, "-slower-than") && number < 0:
		return "-1"
	case d.Name == "maxmemory":
		if bytes, err := setting.ParseSize(value); err == nil && bytes == 0 {
			t.warn(d, "a node always has a limit, so 0 means 60%% of the memory")
			return "60%"
		}
	}
	return value
}

// mode decides between a single node and a member of a cluster.
func (t *translation) mode() {
	d := t.last["cluster-enabled"]
	switch clustered := t.isYes("cluster-enabled"); {
	case clustered && !t.Seeded:
		t.refuse(d, "nodes form their cluster themselves, without `redis-cli --cluster create`; add seeds and cluster-secret, or write no for a single node")
	case d.given():
		t.set("single", strconv.FormatBool(!clustered), d)
	case !t.Seeded && (t.Defaults || t.last["port"].given()):
		t.set("single", "on", Directive{})
	}

	if t.Defaults {
		t.set("policy", "noeviction", Directive{})
	}
	if t.Defaults && t.InImage {
		t.set("protected-mode", "no", Directive{})
	}
}

// NodeDirPrefix begins the name of a node's directory in Redis's dir. The port follows it.
const NodeDirPrefix = "ringcache-"

// persistence gives the node a data directory where Redis would write snapshots.
func (t *translation) persistence(port string) {
	save := t.last["save"]
	dir := t.last["dir"]
	points := strings.Fields(save.value())
	if len(points)%2 != 0 || strings.Trim(save.value(), "0123456789 ") != "" {
		t.refuse(save, `takes pairs of seconds and changes, or "" to keep nothing`)
		return
	}

	// Several servers may share one dir, but not one data directory.
	if port == "0" {
		port = filepath.Base(cmp.Or(t.last["unixsocket"].value(), port))
	}
	t.NodeDir = t.path(NodeDirPrefix + port)

	t.warnOfAppendOnlyFiles(dir)
	t.findSnapshot(dir)

	// Without a word on it, a node saves in its working directory, as Redis does. One that draws its port has no name for that.
	byDefault := !t.OwnDir && (port != "0")
	if len(points) == 0 && (save.given() || (!dir.given() && !byDefault)) {
		return
	}

	if !dir.given() {
		dir = Directive{Name: save.Name, Where: save.Where} // a data-dir from anywhere overrides this guess
	}
	t.Save = t.savePoints()
	t.set("data-dir", t.NodeDir, dir)

	if asked := strongest(save, dir); t.Defaults || asked.given() {
		t.warn(asked, "there are no periodic snapshots: the keys are saved at a clean stop, and a crash loses them")
	}
}

// findSnapshot names the file from which Redis would start, even with save "". A member of a cluster
// does not load it, since the others may have changed its keys.
func (t *translation) findSnapshot(dir Directive) {
	name := "dump.rdb"
	if d := t.last["dbfilename"]; d.given() {
		name = d.value()
	}
	if (name == "") || (!t.Defaults && !dir.given()) {
		return
	}

	fate := "is neither loaded nor changed"
	if t.Defaults && !t.Seeded {
		t.Snapshot = t.path(name)
		fate = "is loaded only at the node's first start, and never changed"
	}

	if _, err := os.Stat(t.path(name)); err == nil {
		t.warn(dir, "%s %s, so remove it before Redis starts again, or deleted keys come back", t.path(name), fate)
	}
}

// warnOfAppendOnlyFiles names those that Redis has left. With its former appendonly yes it reads them
// in place of the snapshot, and also if it keeps no snapshots.
func (t *translation) warnOfAppendOnlyFiles(dir Directive) {
	if !t.Defaults && !dir.given() {
		return
	}

	sinceRedis7 := cmp.Or(t.last["appenddirname"].value(), "appendonlydir")
	earlier := cmp.Or(t.last["appendfilename"].value(), "appendonly.aof")

	for _, name := range []string{sinceRedis7, earlier} {
		if _, err := os.Stat(t.path(name)); err == nil {
			t.warn(dir, "%s is neither loaded nor changed, so remove it before Redis starts again with appendonly yes, "+
				"or deleted keys come back", t.path(name))
		}
	}
}

// defaultSave is what Redis has without a directive.
const defaultSave = "3600 1 300 100 60 10000"

// savePoints adds the directives up as Redis does: an empty one removes those before it.
func (t *translation) savePoints() string {
	var points []string
	for _, d := range t.Directives {
		if d.Name != "save" {
			continue
		}

		more := strings.Fields(d.value())
		if len(more) == 0 {
			points = nil
		}
		points = append(points, more...)
	}

	return cmp.Or(strings.Join(points, " "), defaultSave)
}

// users joins all "user" directives into the key users.
func (t *translation) users() {
	var lines []string
	for _, d := range t.Directives {
		if d.Name != "user" {
			continue
		}

		line, err := userLine(d.Args)
		if err != nil {
			t.refuse(d, "%v; see Redis's ACL SETUSER", err)
			continue
		}
		lines = append(lines, line)
	}

	if len(lines) > 0 {
		t.set("users", strings.Join(lines, ";"), t.last["user"])
	}
	if len(lines) > 0 && t.last["users"].given() {
		t.refuse(t.last["users"], "would replace the user directives; write all users in one of the two ways")
	}
}

// userLine writes a user as an item of the key users, which has no quotes.
func userLine(words []string) (string, error) {
	words = slices.Clone(words)
	for i, word := range words {
		splits := len(strings.Fields(word)) != 1 || strings.TrimSpace(word) != word
		switch {
		case !strings.Contains(word, ";") && (!splits || strings.HasPrefix(word, "(")):
		case strings.HasPrefix(word, ">"):
			words[i] = "#" + acl.Hash(word[1:])
		default:
			return "", fmt.Errorf("value %d is empty or has a space or a semicolon, which only a password may", i+1)
		}
	}

	line := strings.Join(words, " ")
	return line, acl.CheckLine(line)
}

// isYes reads a switch that is off by default.
func (t *translation) isYes(name string) bool {
	d := t.last[name]
	on, err := setting.ParseSwitch(d.value())
	if d.given() && err != nil {
		t.refuse(d, "%q is unknown; write yes or no", d.value())
	}
	return on
}

// strongest returns the first directive of the highest layer.
func strongest(all ...Directive) Directive {
	return slices.MaxFunc(all, func(a, b Directive) int { return cmp.Compare(a.Layer, b.Layer) })
}

func (t *translation) set(key, value string, from Directive) {
	t.Settings = append(t.Settings, Setting{key, value, from})
}

func (t *translation) warn(d Directive, format string, a ...any) {
	where := d.Where
	switch {
	case !d.given():
		where = "Redis's default"
	case where != "--"+d.Name:
		where += ": " + d.Name
	}
	t.Warnings = append(t.Warnings, where+": "+fmt.Sprintf(format, a...))
}
