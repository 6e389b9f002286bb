package server

// maxLoneBytes is less than a network carries in one packet. A longer read from a socket may
// be the first part of a pipeline that happens to end where a command does.
const maxLoneBytes = 512

// loneCommand tells whether the current command is all that its client has sent.
type loneCommand struct {
	size    uint16 // the bytes of this pass if they may be a lone command, or 0
	alone   bool
	backlog bool // the last pass has left bytes or a command over
}

// begin starts a pass over so many bytes. With resumes, it first ends a command of the last pass.
func (l *loneCommand) begin(bytes int, resumes bool) {
	l.size = 0
	if (bytes <= maxLoneBytes) && !l.backlog && !resumes {
		l.size = uint16(bytes)
	}

	l.alone = false
	l.backlog = true
}

// command precedes one whose request has size bytes.
func (l *loneCommand) command(size int) { l.alone = size == int(l.size) }

// drained ends a pass that has executed all of its bytes.
func (l *loneCommand) drained() { l.backlog = false }

// ArrivedAlone reports whether the current command is short, and came with no bytes before or behind it.
func (s *Session) ArrivedAlone() bool { return s.lone.alone }
