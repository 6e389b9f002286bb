package exec

// SharedScripts is implemented by Scripts whose scripts other members may have too.
//
// What a client sends is on offer to them until the era ends. A flush on any member ends it, so that no
// member gets a flushed script back from one that the flush has not reached.
type SharedScripts interface {
	// Era only rises. Flush raises it, and so does BeginEra, which removes no script.
	Era() int64
	BeginEra(era int64)
	// Offered returns a script that is on offer.
	Offered(sha string) (ScriptSource, bool)
	// OfferedAfter returns those that were put on offer after a count of such events, the least
	// recently used first, and the present count.
	OfferedAfter(count uint64) ([]ScriptSource, uint64)
	// Adopt keeps a script of another member as if a client had sent it, unless its era has ended.
	Adopt(script ScriptSource, era int64)
	// Watch has a function called after each offer and each Flush. It must not block.
	Watch(changed func())
}

// ScriptSource is a script as it travels between members.
type ScriptSource struct {
	SHA    string `json:"sha"` // in hexadecimal digits of lower case
	Source string `json:"source"`
	Loaded bool   `json:"loaded"` // by SCRIPT LOAD, so that no EVAL may displace it
}
