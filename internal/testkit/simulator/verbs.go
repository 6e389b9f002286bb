package simulator

// verb is a kind of act. do reports whether it took effect.
type verb struct {
	usage string // what follows the verb; it also declares the options
	least int    // how many words must follow
	do    func(w *world, a Act) bool
}

// verbs is every act that a script may have. DESIGN.md says what each does.
var verbs = map[string]verb{
	"cluster": {"[replicas=N] [after-crash=fade|keep] [warm-rate=N] [compress=full|always] [classes=yes] [takeover=slow|mixed] [placement=panics|leaves|unsharded]", 0, (*world).setUp},
	"machine": {"NODE... [dir=yes|no] [memory=SIZE] [weight=N] [zone=NAME] [seeds=all|none|late|trial] [address=new] [clock=DURATION] [step=yes]", 1, (*world).configure},

	"start":    {"NODE... [together=yes]", 1, (*world).start},
	"discover": {"", 0, (*world).discover},
	"term":     {"NODE... [apart=DURATION]", 1, (*world).term},
	"save":     {"NODE...", 1, (*world).save},
	"restart":  {"NODE... [pause=DURATION] [handover=yes]", 1, (*world).restartInPlace},
	"drain":    {"NODE", 1, (*world).drain},
	"forget":   {"NODE", 1, (*world).forget},
	"kill":     {"NODE... [silent=yes]", 1, (*world).crash},
	"stop":     {"NODE|SITE [keep=yes|no]", 1, (*world).stopCluster},
	"pin":      {"NODE FIRST-LAST", 2, (*world).pin},
	"unpin":    {"NODE FIRST-LAST", 2, (*world).unpin},
	"weigh":    {"NODE WEIGHT", 2, (*world).weigh},
	"purge":    {"NODE|SITE PREFIX [db=N]", 2, (*world).purge},
	"flush":    {"NODE...|SITE [apart=DURATION] [db=N]", 1, (*world).flush},
	"untag":    {"NODE", 1, (*world).untag},
	"lua":      {"NODE [by=term|kill|flush]", 1, (*world).lua},
	"protect":  {"NODE|SITE [rules=on|off]", 1, (*world).protect},
	"rotate":   {"SITE", 1, (*world).rotate},
	"link":     {"add|pause|resume|remove", 1, (*world).changeLink},

	"blackout": {"NODE [by=kill|silent|cut|respawn|away|unsaved] [after=DURATION] [apart=DURATION] [save=yes|no] [empty=yes|no]", 1, (*world).blackOut},
	"reboot":   {"SITE [by=term|keep] [apart=DURATION] [gap=DURATION] [locks=yes|no]", 1, (*world).reboot},

	"away": {"NODE [by=freeze|unplug|cut|save|term|kill,...] [for=DURATION] [revoke=lag|overflow] [meanwhile=save|term] [upset=import|agreement]", 1, (*world).away},

	"failover": {"SITE [with=cut|crash|job|scripts] [replica=N] [for=DURATION] [then=DURATION]", 1, (*world).failOver},
	"bounce":   {"NODE", 1, (*world).bounce},

	"comeback": {"NODE... [step=N] [after=DURATION] [kill=NODE] [term=NODE]", 1, (*world).comeBack},

	"stumble": {"NODE [in=join|drain|removal|return|rebirth] [rolling=yes] [step=N] [after=DURATION] [victim=NODE] [by=freeze|unplug|oneway|kill] [for=DURATION] [revoke=lag] [upset=agreement] [alone=DURATION] [drain-timeout=DURATION]", 1, (*world).stumble},

	"backup":   {"NODE", 1, (*world).backUp},
	"rollback": {"NODE", 1, (*world).rollBack},
	"clone":    {"NODE NODE", 2, (*world).clone},
	"filldisk": {"NODE", 1, (*world).fillDisk},

	"cut":     {"NODE... from NODE...|all [way=one]", 3, (*world).cut},
	"loss":    {"PERCENT", 1, (*world).lose},
	"freeze":  {"NODE... DURATION", 2, (*world).freeze},
	"lag":     {"NODE... DURATION", 2, (*world).lag},
	"late":    {"NODE... DURATION", 2, (*world).late},
	"slow":    {"NODE DURATION", 2, (*world).slow},
	"swamp":   {"NODE DURATION", 2, (*world).swamp},
	"blip":    {"NODE [by=cut|freeze]", 1, (*world).blip},
	"relapse": {"NODE [by=cut|freeze]", 1, (*world).relapse},
	"strand":  {"NODE [by=cut|freeze|pass]", 1, (*world).strand},
	"unplug":  {"NODE [for=DURATION] [local=yes|no]", 1, (*world).unplugAndRead},
	"trip":    {"GIVER TAKER [by=kill|freeze|both] [after=DURATION]", 2, (*world).trip},
	"outrun":  {"NODE [by=lag|restart]", 1, (*world).outrun},
	"heal":    {"", 0, func(w *world, _ Act) bool { return w.heal() }},
	"outage":  {"DURATION", 1, (*world).outage},
	"wait":    {"DURATION|settled|stopped", 1, (*world).wait},

	"write":  {"NODE|SITE [keys=PERCENT]", 1, (*world).write},
	"delete": {"NODE|SITE [keys=PERCENT]", 1, (*world).remove},
	"read":   {"NODE|SITE", 1, (*world).read},
	"use":    {"NODE|SITE [for=DURATION]", 1, (*world).use},
	"fill":   {"SITE", 1, (*world).fill},
	"burst":  {"NODE|SITE CHANGES", 2, (*world).burst},
	"job":    {"NODE KEYS", 2, (*world).job},
	"stock":  {"NODE|SITE", 1, (*world).stock},
	"revoke": {"NODE|SITE [lot=N] [by=del|exists|scan|prefix|flush]", 1, (*world).revoke},
	"starve": {"NODE|SITE [served=yes|no]", 1, (*world).starve},
	"crowd":  {"NODE|SITE", 1, (*world).crowd},
	"check":  {"", 0, func(w *world, _ Act) bool { return w.audit() }},

	"declare": {"NODE|SITE DURATION|end", 2, (*world).declare},
	"class":   {"NODE|SITE QUOTA|remove", 2, (*world).class},
	"renew":   {"NODE|SITE [keys=PERCENT]", 1, (*world).renew},
	"edit":    {"NODE|SITE", 1, (*world).edit},
	"confirm": {"NODE...|SITE", 1, (*world).confirm},
	"busy":    {"NODE|SITE [for=DURATION] [confirm=yes]", 1, (*world).busy},
}
