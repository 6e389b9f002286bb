// Package config owns the loading of the server's configuration: a YAML file or a redis.conf, RINGCACHE_
// variables and flags, and where each value came from. A flag overrides a variable, which
// overrides the file. The keys are those of package setting. All faults are reported at
// once. The package never opens a socket, starts a node or prints a secret. Load is safe
// for concurrent use.
package config

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/cmd/cli/internal/redisconf"
	"github.com/ringcache/ringcache/discovery"
	"github.com/ringcache/ringcache/internal/lib/textfile"
	"github.com/ringcache/ringcache/internal/node/setting"
)

// FileVariable names the configuration file when the --config flag does not.
const FileVariable = setting.EnvPrefix + "CONFIG"

// noDir as data-dir says that a server writes no file.
const noDir = "off"

// Origin says where a value came from: "default", "ring.yaml:3",
// "RINGCACHE_ADDR" or "--addr".
type Origin string

// Default is the origin of a value that nobody gave.
const Default Origin = "default"

// Flag is one command-line flag as given.
type Flag struct{ Name, Value string }

// Input is everything that Load reads. The zero value gives the defaults.
type Input struct {
	File    string   // path of the YAML file or redis.conf; "" reads none
	Environ []string // NAME=value, as os.Environ; nil reads none
	Flags   []Flag   // flags that were given; a later one replaces an earlier one
	Memory  *Memory  // what max-memory in per cent refers to; nil asks the machine
	Proxy   bool     // it is for `ringcache proxy`; upstream without proxy-addr says so too

	Custom setting.Custom // the program's own policies and placements

	RedisFlags [][]string // Redis's flags, each as its name and its values
	AsRedis    bool       // the program has Redis's name, so Redis's syntax and defaults apply

	draft *string // stands for the text of File
}

// Config is a valid configuration.
type Config struct {
	Options ringcache.Options
	setting.Process
	Entries []Entry // the effective values, in the order of the table
	// Overrides has a sentence for each value of the file that a variable has replaced.
	Overrides []string
	// Redis is what Redis's directives have said beyond the keys.
	Redis redisconf.Result

	input     Input
	redisFile bool
	redisDir  bool // data-dir is the default, or follows from Redis's dir or save
}

// keys is the table for looking things up. Nothing is set through it.
var keys = withFileKeys(Keys())

// Keys returns the table of keys.
func Keys() []setting.Key { return KeysWith(setting.Custom{}) }

// KeysWith is Keys with a program's own choices.
func KeysWith(custom setting.Custom) []setting.Key {
	return setting.Keys(new(setting.Values), &setting.Process{Custom: custom})
}

// lookup returns the key of that name, or nil.
func lookup(name string) *setting.Key {
	if i := slices.IndexFunc(keys, func(k setting.Key) bool { return k.Name == name }); i >= 0 {
		return &keys[i]
	}
	return nil
}

// redisNames are Redis's names for keys that are called differently here.
var redisNames = map[string]string{
	"bind": "addr", "port": "addr", "requirepass": "password", "maxmemory-policy": "policy", "dir": "data-dir",
	"cluster-announce-ip": "advertise", "tls-ca-cert-file": "tls-ca",
}

// Nearest returns the name of the key that was probably meant, or "".
func Nearest(word string) string {
	var names []string
	for _, k := range keys {
		if strings.HasSuffix(k.Name, fileSuffix) && !strings.Contains(strings.ToLower(word), "fil") {
			continue // the beginning of a secret's name would fit two keys
		}
		names = append(names, k.Name)
	}
	return cmp.Or(redisNames[strings.ReplaceAll(strings.ToLower(word), "_", "-")], setting.Suggest(word, names))
}

// unknownKey is the fault for a name that is not in the table.
func unknownKey(where, name string) Fault {
	if setting.IsRemoved(name) {
		return Fault{Where: where, Key: name, What: "this key was removed", Do: setting.SeeChangelog}
	}

	do := "`ringcache config show` lists all keys"
	if near := Nearest(name); near != "" {
		do = fmt.Sprintf("did you mean %q?", near)
	}
	return Fault{Where: where, Key: name, What: "unknown key", Do: do}
}

// Entry is one effective value for people: secrets are masked.
type Entry struct {
	Key    string `json:"key"`
	Value  string `json:"value"`
	Origin Origin `json:"origin"`
}

// Load reads the sources and returns a valid configuration, or Faults with
// everything that is wrong with them.
func Load(in Input) (*Config, error) {
	c := &Config{input: in, Process: setting.Process{Memory: MachineMemory, Custom: in.Custom}}
	if in.Memory != nil {
		c.Memory = func() (Memory, error) { return *in.Memory, nil }
	}
	values := (*setting.Values)(&c.Options)
	scratch := setting.Keys(new(setting.Values), &setting.Process{Memory: c.Memory, Custom: in.Custom})
	from, faults := gather(in)
	faults = slices.Concat(faults, readSecrets(from.file), readSecrets(from.environ), readSecrets(from.flags))
	all := from.all()
	c.Redis = from.redis
	c.redisFile = from.redisFile
	c.redisDir = lastOf(all, "data-dir").isRedisDir()
	faults = append(faults, mistakenTLS(in.Environ, all)...)
	c.Proxy.Alone = in.Proxy || gives(all, "upstream") && !gives(all, "proxy-addr")
	c.Options.Standalone = c.Proxy.Alone // a proxy does not gossip
	set := func(key setting.Key, g given) (shown string, ok bool) {
		shown, err := key.Set(g.text)
		if err != nil {
			faults = append(faults, Fault{Where: g.where, Key: cmp.Or(g.directive, key.Name), What: err.Error(), Do: clientHint(g)})
		}
		return shown, err == nil
	}
	where, invalid := map[string]string{}, map[string]bool{}
	advice := map[string]string{} // by key, for a fault that a variable may have caused
	for i, key := range setting.Keys(values, &c.Process) {
		if c.Proxy.Alone {
			key, _ = key.ForProxy()
		}
		var before given
		last := given{text: key.DefaultNow(), from: Default}
		for _, g := range all {
			if g.key.Name != key.Name {
				continue
			}
			if last.from != Default {
				set(scratch[i], last) // an overridden value must be valid too: it may apply tomorrow
			}
			before, last = last, g
		}
		shown, ok := set(key, last)
		note := overrideNote(before, last, shown)
		if !ok {
			note = overrideNote(before, last, "")
			faults[len(faults)-1].Do = sentences(note, clientHint(last))
		}
		advice[key.Name] = sentences(note, clientHint(last))
		if note != "" {
			c.Overrides = append(c.Overrides, advice[key.Name])
		}
		where[key.Name], invalid[key.Name] = last.where, !ok
		c.Entries = append(c.Entries, Entry{key.Name, shown, last.from})
	}
	if c.Options.DataDir == noDir {
		c.Options.DataDir = ""
	}
	for _, x := range slices.Concat(c.openDiscovery(), in.Custom.Construct(values), setting.Conflicts(values, &c.Process)) {
		if !slices.ContainsFunc(x.Keys, func(k string) bool { return invalid[k] }) {
			var do []string
			for _, k := range x.Keys {
				do = append(do, advice[k])
			}
			faults = append(faults, Fault{Where: where[x.Keys[0]], Key: x.Keys[0], What: x.Err.Error(), Do: sentences(do...)})
		}
	}
	faults = append(faults, c.redisConflicts(all)...)
	if len(faults) > 0 {
		return nil, faults.sorted(in.File)
	}
	if in.File != "" {
		c.Options.Diagnostics.ConfigFile, c.Options.Diagnostics.Rewrite = in.File, c.Rewrite
	}
	return c, nil
}

func gives(all []given, name string) bool {
	return slices.ContainsFunc(all, func(g given) bool { return g.key.Name == name && g.text != "" })
}

// openDiscovery makes Options.Discovery from its five keys.
func (c *Config) openDiscovery() []setting.Conflict {
	source, err := discovery.Parse(c.Discovery, discovery.Options{Token: c.DiscoveryToken, CA: c.DiscoveryCA, Cert: c.DiscoveryCert, Key: c.DiscoveryKey})
	if err != nil {
		return []setting.Conflict{{Keys: []string{"discovery", "discovery-token", "discovery-ca", "discovery-cert", "discovery-key"},
			Err: errors.New(strings.TrimPrefix(err.Error(), ringcache.ErrConfig.Error()+": ") + "; docs/operate/discovery.md has examples")}}
	}
	c.Options.Discovery = source
	return nil
}

// gather collects what the sources give.
func gather(in Input) (*sources, Faults) {
	s := new(sources)
	var faults Faults
	if in.File != "" {
		text, err := textfile.ReadUpTo(in.File, maxFile)
		if in.draft != nil {
			text = []byte(*in.draft)
		}
		if err != nil {
			var pathErr *os.PathError
			if errors.As(err, &pathErr) {
				err = pathErr.Err
			}
			faults = append(faults, Fault{Where: in.File, What: "cannot be read: " + err.Error(), Do: "check --config and " + FileVariable})
		} else if !in.Proxy && (in.AsRedis || redisconf.Recognize(in.File, text)) {
			s.redisFile = true
			s.directives.AddFile(in.File, text)
		} else {
			s.file, faults = readYAML(in.File, text)
		}
	}
	fromEnv, envFaults := readEnviron(in.Environ)
	s.environ = fromEnv
	faults = append(faults, envFaults...)
	for _, f := range in.Flags {
		key := lookup(f.Name)
		if key == nil {
			faults = append(faults, unknownKey("--"+f.Name, f.Name))
			continue
		}
		s.flags = append(s.flags, given{key: key, text: f.Value, where: "--" + f.Name, from: Origin("--" + f.Name)})
	}
	return s, append(faults, s.translateRedis(in)...)
}

// serviceLink are the variables that Kubernetes adds to every container for a
// service whose name begins with "ringcache": RINGCACHE_SERVICE_HOST,
// RINGCACHE_PORT_7001_TCP_ADDR and so on. They are nobody's configuration.
var serviceLink = regexp.MustCompile(`^RINGCACHE_(\w+_)?(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)$`)

// readEnviron picks the RINGCACHE_ variables. An empty one counts as unset.
func readEnviron(environ []string) ([]given, Faults) {
	var values []given
	var faults Faults
	for _, pair := range environ {
		name, value, _ := strings.Cut(pair, "=")
		if !strings.HasPrefix(name, setting.EnvPrefix) || name == FileVariable || value == "" || serviceLink.MatchString(name) || forCommands(name, value) {
			continue
		}
		if strings.HasSuffix(name, "_PORT") && strings.Contains(value, "://") {
			continue // a service link too: RINGCACHE_PORT=tcp://10.0.0.1:7001
		}
		key := lookup(strings.ReplaceAll(strings.ToLower(name[len(setting.EnvPrefix):]), "_", "-"))
		if setting.IsRemoved(name[len(setting.EnvPrefix):]) {
			faults = append(faults, Fault{Where: name, What: "this variable was removed", Do: setting.SeeChangelog})
			continue
		}
		if key == nil || key.Env() != name {
			do := "unset it; `ringcache config show` lists all keys"
			if near := Nearest(name[len(setting.EnvPrefix):]); near != "" {
				do = fmt.Sprintf("did you mean %s?", lookup(near).Env())
			}
			faults = append(faults, Fault{Where: name, What: "unknown variable", Do: do})
			continue
		}
		values = append(values, given{key: key, text: value, where: name, from: Origin(name)})
	}
	return values, faults
}
