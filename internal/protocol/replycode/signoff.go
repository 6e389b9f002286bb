package replycode

// A node that stops closes its connections while further commands may be on their way. A client that has
// sent CLIENT CAPA with CapaSignOff gets SignOff as the last bytes, in either protocol version. It says
// that no unanswered command was executed, so even writes may be repeated elsewhere.
const (
	CapaSignOff = "signoff"
	SignOff     = ">1\r\n+signoff\r\n"
)
