package controlapi

// The values of RING PROTECTION. Keys are spelled as in rules.

// Protection is what the cluster's clients ask of the database, and what the rules do about it.
type Protection struct {
	Prefixes []LoadedPrefix `json:"prefixes"` // those with most duplicates first
	Rules    []ProtectRule  `json:"rules"`    // the narrowest first
	Silent   []string       `json:"silent"`   // addresses of members that did not answer
	Outages  []Outage       `json:"outages"`
	Classes  []ClassOffer   `json:"class_offers"`
}

// ClassOffer is a key class that would help. At least one of its two reasons is above 0.
type ClassOffer struct {
	Keys     string  `json:"keys"`
	Class    string  `json:"class"`    // the line for key-classes
	Evicted  int64   `json:"evicted"`  // sampled keys that were missed soon after their eviction
	Uncopied float64 `json:"uncopied"` // the part of the sampled keys that has no replica
}

// Outage is the declaration that the database of some keys is down.
type Outage struct {
	Keys    string   `json:"keys"`
	User    string   `json:"user"` // who has set UntilMS
	SinceMS int64    `json:"since_ms"`
	UntilMS int64    `json:"until_ms"`
	Rules   []string `json:"rules"` // the Keys of those with grace that it reaches; without any it does nothing
}

// Outages is the value of RING OUTAGE: those that are in force afterwards for any of its keys.
type Outages struct {
	Outages []Outage `json:"outages"`
}

// Loads are rates per minute, estimated from a sample of the last ten minutes or less.
type Loads struct {
	Loads       int64 `json:"loads"`        // misses that were followed by a store
	Duplicates  int64 `json:"duplicates"`   // those of them whose key somebody else was loading
	Unfilled    int64 `json:"unfilled"`     // misses that were not
	AfterDelete int64 `json:"after_delete"` // stores within two seconds after a delete
	Raced       int64 `json:"raced"`        // stores whose miss came before a delete: they may be old
	LoadMS      int64 `json:"load_ms"`      // from miss to store; nine in ten are as quick
}

// LoadedPrefix is the loads of keys that look alike.
type LoadedPrefix struct {
	Keys      string `json:"keys"`
	PerMinute Loads  `json:"per_minute"`
	Rule      string `json:"rule"`   // that fits it now, or ""
	Advice    string `json:"advice"` // the rule to set, or ""

	TimeoutMS int64       `json:"timeout_ms"` // the least that clients need under the advice; 0: any
	Withheld  string      `json:"withheld"`   // why a rule that the loads call for is not advised, or ""
	Others    []OtherKeys `json:"others"`     // for WithheldOthers
	Flood     Flood       `json:"flood"`
	Slowdown  Slowdown    `json:"slowdown"`
}

// Slowdown is zero unless loads take much longer than they did.
type Slowdown struct {
	UsualMS int64  `json:"usual_ms"`
	NowMS   int64  `json:"now_ms"`
	Offer   string `json:"offer"` // a rule with grace and when=outage for one shape of these keys, or ""
}

// Why advice is withheld.
const (
	WithheldOthers    = "others"    // it would cover keys that are not loaded after a miss
	WithheldTooWide   = "too_wide"  // it might cover all keys of an application
	WithheldRereads   = "rereads"   // loaders read their key twice, and would wait for themselves
	WithheldUnchecked = "unchecked" // a member has not said what it would cover
)

// OtherKeys are keys of one shape that were not seen to be loaded after a miss, or have another use too.
type OtherKeys struct {
	Keys string `json:"keys"` // with <id>, <token> or <any> for what differs
	Use  string `json:"use"`
}

// What other keys seem to be used for.
const (
	UseCounter   = "counter"
	UseLock      = "lock"
	UseLogin     = "login"
	UseRewritten = "rewritten" // more often than loaded, as sessions are
	UseStored    = "stored"    // without a miss
)

// Flood is the misses per minute, lately, that no store has followed. It is zero unless they are many.
type Flood struct {
	Reads    int64 `json:"reads"`
	Repeated int64 `json:"repeated"` // those of them whose key had just been missed
	Loaded   bool  `json:"loaded"`   // such keys are otherwise loaded, so each miss is probably a query
}

// What has risen under a rule.
const (
	HarmLoads = "loads"
	HarmWaits = "waits"
)

// ProtectRule is a rule, and what it has done.
type ProtectRule struct {
	Keys   string      `json:"keys"`
	Rule   string      `json:"rule"`
	User   string      `json:"user"`
	AtMS   int64       `json:"at_ms"`
	Before Loads       `json:"before"` // when the first rule for these keys was set
	Now    Loads       `json:"now"`
	Counts RuleEffects `json:"counts"`
	Harm   string      `json:"harm"` // in the last minutes, or ""

	Origin    string    `json:"origin"` // RuleByCommand or RuleByConfig
	Paused    string    `json:"paused"` // why some of its readers do not wait at present, or ""
	Unmatched Unmatched `json:"unmatched"`
	Grace     Grace     `json:"grace"`
	LacksWhen bool      `json:"lacks_when"` // it was written with grace, but without the when=outage that Rule shows
}

// Grace is zero unless expired values are being served.
type Grace struct {
	SinceMS  int64 `json:"since_ms"`
	Served   int64 `json:"served"`    // since then
	OldestMS int64 `json:"oldest_ms"` // the most by which one was past its TTL
	Rejected bool  `json:"rejected"`  // readers of some of them load all the same
}

// Add joins the state of another member or rule.
func (g *Grace) Add(o Grace) {
	if g.SinceMS == 0 || (o.SinceMS != 0 && o.SinceMS < g.SinceMS) {
		g.SinceMS = o.SinceMS
	}

	g.Rejected = g.Rejected || o.Rejected
	g.Served += o.Served
	g.OldestMS = max(g.OldestMS, o.OldestMS)
}

// GracedKeys are keys of one shape whose expired values a rule would serve.
type GracedKeys struct {
	Keys   string `json:"keys"`
	Unsure bool   `json:"unsure"` // they cannot be told from logins that are written once
}

// Why readers do not wait.
const (
	PausedInVain  = "in_vain" // such waits have been ending without a value
	PausedBatches = "batches" // they query for other keys anyway
)

// Unmatched is zero unless a rule has stopped matching.
type Unmatched struct {
	ForMS     int64  `json:"for_ms"`
	Successor string `json:"successor"` // the same keys with another version, which are being loaded; or ""
}

// RuleEffects are exact counts, since the rule was first set or the nodes were started.
type RuleEffects struct {
	Misses    int64 `json:"misses"`     // that were answered under collapse or early, the early ones too
	Waited    int64 `json:"waited"`     // reads that waited for another's load
	Saved     int64 `json:"saved"`      // those that got the value, and so loaded nothing
	InVain    int64 `json:"in_vain"`    // those that got a miss after all
	Early     int64 `json:"early"`      // misses for a key that was about to expire
	HeldOff   int64 `json:"held_off"`   // stores whose life was cut because of a delete
	Jittered  int64 `json:"jittered"`   // TTLs that were shortened
	OverLimit int64 `json:"over_limit"` // requests that were answered as without the rule, because a table was full
}

// ProtectTrial is what a rule would have met.
type ProtectTrial struct {
	Rule      string   `json:"rule"`
	PerMinute Loads    `json:"per_minute"` // of the keys that it would apply to
	Saved     int64    `json:"saved"`      // loads per minute that it would have saved
	HeldOff   int64    `json:"held_off"`   // stores per minute whose life it would have cut
	Silent    []string `json:"silent"`

	TimeoutMS int64       `json:"timeout_ms"` // the least that clients need; 0: any
	Others    []OtherKeys `json:"others"`     // that it would cover too
	Unchecked []string    `json:"unchecked"`  // addresses of members whose keys are not among those
	Rereads   bool        `json:"rereads"`    // loaders would wait for themselves

	Graced   []GracedKeys `json:"graced"`
	Ungraced []string     `json:"ungraced"` // the shapes of the other keys under a rule with grace
	Unlisted int64        `json:"unlisted"` // how many entries were cut from Others, Graced and Ungraced
}
