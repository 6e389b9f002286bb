package replycode

// A node that lacks a script asks the other members, and everything behind the command on its connection would wait for that.
// An ordered connection that has sent CLIENT CAPA with CapaScriptsLater gets TRYAGAIN instead, whose text has AwaitsScript after the slot.
const (
	CapaScriptsLater = "scripts-later"
	AwaitsScript     = "waits for a script"
)
