package node

import (
	"github.com/ringcache/ringcache/internal/node/classrules"
	"github.com/ringcache/ringcache/internal/node/quotas"
	"github.com/ringcache/ringcache/internal/node/rulestore"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/keyclass"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/protocol/protection"
)

// keyRules are the four kinds of rules about keys. The service of each kind gets its setting, and
// tells the catalog what is in force.
type keyRules struct {
	classes  rulestore.Setting[keyclass.Class]
	protect  rulestore.Setting[protection.Rule]
	compress rulestore.Setting[keypattern.Pattern]
	hotKeys  rulestore.Setting[hotkey.Rule]

	catalog rulestore.Catalog
	quotas  *quotas.Service // of the classes
}

func (k *keyRules) configure(r setting.Rules) {
	k.classes = rulestore.Setting[keyclass.Class]{Name: controlapi.SettingClasses, Rules: r.Classes, Catalog: &k.catalog,
		Text: keyclass.Class.String, Keys: func(c keyclass.Class) string { return c.Name }}
	k.protect = rulestore.Setting[protection.Rule]{Name: controlapi.SettingProtect, Rules: r.Protect, Catalog: &k.catalog,
		Text: protection.Rule.String, Keys: func(r protection.Rule) string { return r.Pattern.String() }}
	k.compress = rulestore.Setting[keypattern.Pattern]{Name: controlapi.SettingCompress, Rules: r.Compress, Catalog: &k.catalog,
		Text: keypattern.Pattern.Explicit, Keys: keypattern.Pattern.String}
	k.hotKeys = rulestore.Setting[hotkey.Rule]{Name: controlapi.SettingHotKeys, Rules: r.HotKeys, Catalog: &k.catalog,
		Text: hotkey.Rule.String, Keys: func(r hotkey.Rule) string { return r.Pattern.String() }}
}

// Register implements service.Service.
func (k *keyRules) Register(r *service.Registry) {
	r.Operator(command.RingRules, func(c service.Caller, _ []string) (any, error) {
		// A list of only some rules would be pasted into a file, and lose the others.
		if all := keypattern.All(); !all.ReadableBy(c) {
			return nil, all.Denied()
		}
		return k.catalog.All(), nil
	})
}

func (n wiring) openClasses() service.Service {
	return classrules.New(classrules.Options{ID: n.id, Engine: n.eng, Initial: n.o.Engine.KeyClasses, Configured: n.rules.classes,
		Shared: n.shared, Record: n.Record})
}

func (n wiring) openQuotas() service.Service {
	n.rules.quotas = quotas.New(n.ctx, quotas.Options{
		ID: n.id, Cluster: n.o.ClusterName, DataDir: n.o.DataDir, Replicas: n.o.Replicas, Engine: n.eng, Members: n.asker,
		Place: host{n.Node}.Place, Absent: &n.absent, Removed: n.control.Removed, Now: n.clock.Now, Logger: n.log,
	})

	return n.rules.quotas
}

func (n *Node) fillRuleFigures(f *controlapi.Figures) {
	f.Rules = n.rules.catalog.Summaries()
	for _, class := range n.eng.KeyClasses() {
		f.Classes = append(f.Classes, controlapi.ClassUse(class))
	}
}
