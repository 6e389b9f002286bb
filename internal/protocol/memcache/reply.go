package memcache

import (
	"bytes"
	"cmp"
	"strconv"

	"github.com/ringcache/ringcache/internal/protocol/replycode"
)

// form says how the reply to a command becomes a response.
type form uint8

const (
	asLine   form = iota // one of two lines, for a reply that is null or 0 and for any other
	asValue              // a key of a retrieval
	asText               // the string itself
	asStatus             // a meta response in the words of the classic commands
	asPacket             // reply.yes without a line end, whatever the reply
)

var statusLines = map[string]string{"HD": "STORED", "NS": "NOT_STORED", "EX": "EXISTS", "NF": "NOT_FOUND"}

// reply is what has to be remembered of a request until its command is answered.
type reply struct {
	p      *Protocol
	render func(dst, encoded []byte) []byte // its method appendTo

	form    form
	quiet   bool
	yes, no string

	key       []byte
	cas, last bool
	list      *retrieval // nil if the key is the only one
}

func (p *Protocol) newReply() *reply {
	r, ok := p.replies.Get().(*reply)
	if !ok {
		r = new(reply)
		r.render = r.appendTo
	}
	*r = reply{p: p, render: r.render, key: r.key[:0]}
	return r
}

// appendTo appends the response for a reply in RESP2. That ends the use of r.
func (r *reply) appendTo(dst, encoded []byte) []byte {
	defer r.p.replies.Put(r)
	head, body, _ := bytes.Cut(encoded, []byte("\r\n"))
	text := body[:max(len(body)-2, 0)]
	switch {
	case r.quiet:
		return dst
	case r.form == asPacket:
		return append(dst, r.yes...)
	case r.form == asValue:
		return r.appendValue(dst, head, text)
	case r.form == asLine && r.no != "" && bytes.HasPrefix(head, []byte("-WRONGTYPE")): // a collection counts as absent
		return appendLine(dst, r.no)
	case head[0] == '-':
		return appendLine(dst, errorLine(head[1:]))
	case r.form == asLine && (string(head) == "$-1" || string(head) == ":0"):
		return appendLine(dst, r.no)
	case r.form == asLine && r.yes != "":
		return appendLine(dst, r.yes)
	case r.form == asStatus && bytes.HasPrefix(text, []byte("VA ")):
		_, text, _ = bytes.Cut(text, []byte("\n"))
	case r.form == asStatus && len(text) == len("HD\r\n"):
		return appendLine(dst, statusLines[string(text[:2])])
	}
	return append(dst, text...)
}

// appendValue is appendTo for a retrieval. If one of its keys has failed, the error takes the place
// of END.
func (r *reply) appendValue(dst, head, stored []byte) []byte {
	failure := ""
	switch {
	case bytes.HasPrefix(head, []byte("-WRONGTYPE")), bytes.HasPrefix(head, []byte("-"+replycode.Unavailable)) && r.p.Miss():
	case head[0] == '-':
		failure = errorLine(head[1:])
	case string(head) != "$-1":
		it := decode(stored)
		dst = append(append(dst, "VALUE "...), r.key...)
		dst = strconv.AppendUint(append(dst, ' '), uint64(it.flags), 10)
		dst = strconv.AppendInt(append(dst, ' '), int64(len(it.data)), 10)
		if r.cas {
			dst = strconv.AppendUint(append(dst, ' '), casOf(stored), 10)
		}
		dst = appendLine(appendLine(dst, ""), it.data)
	}
	if r.list != nil {
		failure = cmp.Or(r.list.failure, failure)
		r.list.failure = failure
	}
	if r.last {
		return appendLine(dst, cmp.Or(failure, "END"))
	}
	return dst
}

// errorLine uses memcached's words where clients look for them.
func errorLine(text []byte) string {
	switch code, _ := cutWord(text); {
	case string(code) == "WRONGPASS":
		return "CLIENT_ERROR authentication failure"
	case string(code) == "NOPERM":
		return "CLIENT_ERROR " + string(text)
	case string(code) == "OOM":
		return "SERVER_ERROR out of memory storing object"
	case bytes.HasPrefix(text, []byte(replycode.TooLarge+" value")):
		return errTooLarge
	case replycode.Unknown(string(text)):
		return "SERVER_ERROR this command needs ring-cache nodes of the proxy's release behind it"
	}
	return "SERVER_ERROR " + string(text)
}

// Error implements server.Dialect.
func (*Conn) Error(dst, encoded []byte) []byte { return appendLine(dst, errorLine(chomp(encoded)[1:])) }
