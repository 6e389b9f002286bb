// Package msgfeed owns the words by which a proxy makes a connection to a node a feed, and the notices that
// the node sends there between the messages.
//
// A feed gets only the messages that were published at its own node, and may subscribe to any shard
// channel. With a feed at every member, a proxy hears each message once, wherever the slots are.
//
// The package never touches a connection. Its values are immutable.
package msgfeed

import (
	"bytes"
	"strconv"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// The words of CLIENT CAPA, on a connection that speaks RESP3.
const (
	// Open makes it a feed, which gets the notice Members. Messages follow only after Live or Replay.
	Open = "feed"
	Live = "feed=live"
	// Replay is Live for a node that is new, and begins with what has been published there since its start.
	Replay = "feed=replay"
	// Also is followed by IDs of members, with commas between. The feed gets what they relay to its node too.
	Also = "feed-also="
	// Weighed makes PUBLISH at the node count the feed as the clients that Count has named. Without it the feed counts
	// as one, and its proxy adds its own subscribers to the reply.
	Weighed = "feed-weighed"
	// Sums is for any other connection, and stands alone. PUBSUB there counts the clients of all feeds from then on. The reply is
	// SumsReply; an earlier release says OK.
	Sums      = "feed-sums"
	SumsReply = "SUMS"

	countWord = "feed-count="
)

// Count returns the word by which a feed says for how many clients it has a subscription. Until then that is one.
// kind is SUBSCRIBE, PSUBSCRIBE or SSUBSCRIBE.
func Count(kind command.ID, name string, clients int) string {
	return countWord + command.ByID(kind).Name + "," + strconv.Itoa(clients) + "," + name
}

// ParseCount is the reverse of Count. The name is a part of the word.
func ParseCount(word []byte) (kind command.ID, name []byte, clients int32, ok bool) {
	rest, isCount := bytes.CutPrefix(word, []byte(countWord))
	parts := bytes.SplitN(rest, []byte(","), 3)
	if !isCount || len(parts) < 3 {
		return 0, nil, 0, false
	}

	cmd := command.Lookup(parts[0])
	n, err := strconv.ParseInt(string(parts[1]), 10, 32)
	if cmd == nil || err != nil || n < 1 {
		return 0, nil, 0, false
	}

	return cmd.ID, parts[2], int32(n), cmd.ID == command.Subscribe || cmd.ID == command.PSubscribe || cmd.ID == command.SSubscribe
}

// Kind says what a Notice is about.
type Kind string

// The kinds. A reader ignores others.
const (
	// Members lists the members whenever they change. The first is the node itself.
	Members Kind = "members"
	// Turn says that the next messages may come from publishers that were at another node before.
	Turn Kind = "turn"
	// Missed says that the node has no longer all that Replay asks for.
	Missed Kind = "missed"
	// HandedOver and Stopped are the last on a feed whose node stops, with or without having handed its slots over.
	HandedOver Kind = "handed-over"
	Stopped    Kind = "stopped"
)

// word begins every notice, where a message has "message".
const word = "feed"

// Process is a member from its start to its end.
type Process struct{ ID, Boot string }

// Member is a node as a proxy needs to know it.
type Member struct {
	Process
	Addr string
}

// Notice is a push that is no message.
type Notice struct {
	Kind    Kind
	At      int64 // of a Turn, in Unix nanoseconds
	Members []Member
}

// Encode returns the push.
func (n Notice) Encode() []byte {
	w := resp.Writer{Proto: 3}
	w.Push(4)
	w.BulkString(word)
	w.BulkString(string(n.Kind))
	w.Int(n.At)

	w.Array(len(n.Members))
	for _, m := range n.Members {
		w.Array(4)
		w.BulkString(m.ID)
		w.BulkString(m.Boot)
		w.BulkString(m.Addr)
		w.BulkString("true") // or a proxy of 0.3.0 opens no feed at this member
	}
	return w.Buf
}

// Decode reports whether a reply is a notice. It ignores elements that a later release may add.
func Decode(v resp.Value) (n Notice, ok bool) {
	if v.Kind != resp.Push || len(v.Elems) < 4 || string(v.Elems[0].Str) != word {
		return n, false
	}

	n.Kind = Kind(v.Elems[1].Str)
	n.At = v.Elems[2].Int
	for _, m := range v.Elems[3].Elems {
		if len(m.Elems) < 4 {
			return Notice{}, false
		}

		process := Process{ID: m.Elems[0].Text(), Boot: m.Elems[1].Text()}
		n.Members = append(n.Members, Member{Process: process, Addr: m.Elems[2].Text()})
	}
	return n, n.Kind != Members || len(n.Members) > 0
}
