package server

import (
	"bytes"

	"github.com/ringcache/ringcache/internal/lib/glob"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
)

// subscribing tells what SUBSCRIBE and its relatives do.
var subscribing = map[command.ID]struct {
	topic topic
	word  string
	ends  bool
}{
	command.Subscribe:    {onChannel, "subscribe", false},
	command.SSubscribe:   {onShard, "ssubscribe", false},
	command.PSubscribe:   {onPattern, "psubscribe", false},
	command.Unsubscribe:  {onChannel, "unsubscribe", true},
	command.SUnsubscribe: {onShard, "sunsubscribe", true},
	command.PUnsubscribe: {onPattern, "punsubscribe", true},
}

// inSubscribeMode reports whether the session speaks RESP2 and has subscriptions, which rules out
// most commands.
func (s *Session) inSubscribeMode() bool {
	return s.subs != nil && s.w.Proto != 3 && s.subs.total.Load() > 0
}

// confirms reports whether the reply to cmd confirms subscriptions. These are
// messages, which CLIENT REPLY does not hold back.
func (s *Session) confirms(cmd *command.Command) bool {
	if cmd == nil || len(s.w.Buf) == s.mark {
		return false
	}
	_, ok := subscribing[cmd.ID]
	return ok && (s.w.Buf[s.mark] == '>' || s.w.Buf[s.mark] == '*')
}

// allowedInSubscribeMode lists the commands that remain.
func allowedInSubscribeMode(id command.ID) bool {
	if _, ok := subscribing[id]; ok {
		return true
	}
	return id == command.Ping || id == command.Quit || id == command.Reset
}

// refuseInSubscribeMode answers any other command. A refused EXEC discards the transaction.
func (s *Session) refuseInSubscribeMode(cmd *command.Command) {
	code := "ERR "
	if cmd.ID == command.Exec {
		code = "EXECABORT Transaction discarded because of: "
		s.discardMulti()
	}
	s.w.Error(code + "Can't execute '" + cmd.FullName() + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context")
}

// subscription executes SUBSCRIBE and its relatives.
func (s *Session) subscription(cmd *command.Command, args [][]byte) {
	does := subscribing[cmd.ID]
	names := args[1:]
	if does.ends {
		s.endSubscriptions(cmd, args, func() { s.unsubscribe(does.topic, does.word, names) })
		return
	}
	if relay := s.srv.o.Relay; relay != nil {
		if !s.mayWait {
			s.suspend(cmd, args)
			return
		}
		if refusal := relay.MaySubscribe(s, args); refusal != "" {
			s.w.Error(refusal)
			return
		}
	}
	if refusal := s.maySubscribe(does.topic, args); refusal != "" {
		s.refuseSubscription(refusal)
		return
	}
	var fresh []string
	for _, name := range names {
		n, isNew := s.srv.hub.add(s, does.topic, name)
		s.subscribed(does.word, name, n)
		if isNew && s.relayed {
			fresh = append(fresh, string(name))
		}
	}
	if s.relayed {
		if refusal := s.awaitUpstream(does.topic, fresh); refusal != "" {
			s.w.Buf = s.w.Buf[:s.mark]
			s.w.Error(refusal)
		}
		return
	}
	if does.topic != onShard || s.isFeed() {
		return
	}
	// The slot may have left between the look and the subscription.
	if refusal := s.srv.o.Handler.KeepsShards(args); refusal != "" {
		s.w.Buf = s.w.Buf[:s.mark]
		for _, name := range names {
			s.srv.hub.remove(s, onShard, string(name))
		}
		s.refuseSubscription(refusal)
	}
}

// endSubscriptions runs a command that may end some. Behind a Relay its reply waits until the
// upstream knows, where PUBLISH would go on counting the session.
func (s *Session) endSubscriptions(cmd *command.Command, args [][]byte, end func()) {
	switch relay := s.srv.o.Relay; {
	case relay == nil || s.subs == nil || s.subs.total.Load() == 0:
		end()
	case !s.mayWait:
		s.suspend(cmd, args)
	default:
		end()
		relay.Unsubscribed()
	}
}

// maySubscribe tells why the session cannot subscribe.
func (s *Session) maySubscribe(t topic, args [][]byte) (refusal string) {
	switch {
	case t == onShard && s.timer.inExec: // Redis lets the other two kinds pass
		return "ERR SSUBSCRIBE isn't allowed for a DENY BLOCKING client"
	case t == onShard && !s.isFeed():
		if refusal := s.srv.o.Handler.KeepsShards(args); refusal != "" {
			return refusal
		}
	}
	return s.srv.hub.room(s, args[1:])
}

// unsubscribe ends the named subscriptions, or all of a kind. Waiting messages go out first, so
// that none follows the reply.
func (s *Session) unsubscribe(t topic, word string, names [][]byte) {
	all := len(names) == 0
	if all {
		for _, name := range s.srv.hub.list(s, t) {
			names = append(names, []byte(name))
		}
	}
	left := make([]int64, len(names))
	for i, name := range names {
		left[i] = s.srv.hub.remove(s, t, string(name))
	}
	if !s.timer.inExec {
		s.takePushes()
	}
	for i, name := range names {
		s.subscribed(word, name, left[i])
	}
	if len(names) == 0 {
		s.w.Push(3)
		s.w.BulkString(word)
		s.w.Null()
		s.w.Int(s.srv.hub.remove(s, t, ""))
	}
}

// subscribed appends the message that answers for one name.
func (s *Session) subscribed(word string, name []byte, n int64) {
	s.w.Push(3)
	s.w.BulkString(word)
	s.w.Bulk(name)
	s.w.Int(n)
}

// pubSub executes a subcommand of PUBSUB.
func (s *Session) pubSub(cmd *command.Command, args [][]byte) {
	h, w := &s.srv.hub, &s.w
	if s.relayed && s.relaysPubSub(cmd, args) {
		return
	}
	switch cmd.ID {
	case command.PubSubChannels:
		s.listChannels(onChannel, args)
	case command.PubSubShardChannels:
		s.listChannels(onShard, args)
	case command.PubSubNumPat:
		w.Int(int64(s.countPatterns()))
	case command.PubSubNumSub, command.PubSubShardNumSub:
		t := onChannel
		if cmd.ID == command.PubSubShardNumSub {
			t = onShard
		}
		w.Array(2 * len(args[2:]))
		for _, name := range args[2:] {
			w.Bulk(name)
			w.Int(int64(h.size(s, t, name)))
		}
	case command.PubSubHelp:
		s.help("PUBSUB", pubSubHelp)
	}
}

// relaysPubSub leaves PUBSUB to the Relay, and reports whether nothing is left to do.
func (s *Session) relaysPubSub(cmd *command.Command, args [][]byte) bool {
	if !s.mayWait {
		s.suspend(cmd, args)
		return true
	}

	// With Options.Login the answer is about other users, so the server that knows this one decides.
	relay := s.srv.o.Relay
	if refusal := relay.MaySubscribe(s, args); refusal != "" {
		s.w.Error(refusal)
		return true
	}
	if cmd.ID == command.PubSubHelp {
		return false
	}

	reply := relay.AnswerPubSub(cmd.ID, args)
	s.w.Raw(reply)

	return reply != nil
}

// listChannels answers CHANNELS and SHARDCHANNELS [pattern].
func (s *Session) listChannels(t topic, args [][]byte) {
	if len(args) > 3 {
		s.w.Error("ERR unknown subcommand or wrong number of arguments for '" + string(bytes.ToUpper(args[1])) + "'. Try PUBSUB HELP.")
		return
	}
	var pattern glob.Pattern
	all := len(args) == 2
	if !all {
		pattern = glob.New(args[2])
	}
	var names []string
	size := 0
	s.srv.hub.eachName(s, t, func(name string) {
		if size <= s.w.Limit && (all || (name != "" || len(args[2]) == 0) && pattern.Match([]byte(name))) {
			names = append(names, name)
			size += len(name)
		}
	})
	if pattern.Exhausted() {
		s.w.Error(replycode.TooLarge + " the pattern is longer than 1024 bytes and backtracks too much; use a shorter one")
		return
	}
	s.put(names)
	s.tooLong()
}

var pubSubHelp = []string{
	"CHANNELS [<pattern>]",
	"    Return the currently active channels matching a <pattern> (default: '*').",
	"NUMPAT",
	"    Return number of subscriptions to patterns.",
	"NUMSUB [<channel> ...]",
	"    Return the number of subscribers for the specified channels, excluding",
	"    pattern subscriptions(default: no channels).",
	"SHARDCHANNELS [<pattern>]",
	"    Return the currently active shard level channels matching a <pattern> (default: '*').",
	"SHARDNUMSUB [<shardchannel> ...]",
	"    Return the number of subscribers for the specified shard level channel(s)",
}
