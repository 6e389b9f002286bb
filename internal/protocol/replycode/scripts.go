package replycode

// A node that lacks a script asks the other members, and everything behind the command on its connection waits for that. If they are
// slow, an ordered connection that has sent CLIENT CAPA with CapaScriptsAside gets TRYAGAIN instead, whose text has AwaitsScript after
// the slot. Its client must repeat the command on a connection without that word.
const (
	CapaScriptsAside = "scripts-aside"
	AwaitsScript     = "waits for a script"
)
