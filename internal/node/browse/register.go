package browse

import (
	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/transport/acl"
)

// What members ask each other.
var (
	keysTopic     = peer.Topic[scanQuestion, controlapi.KeyPage]{Name: "BROWSE-KEYS", Wait: scanWait}
	prefixesTopic = peer.Topic[scanQuestion, controlapi.Prefixes]{Name: "BROWSE-PREFIXES", Wait: scanWait}
	peekTopic     = peer.Topic[peekQuestion, controlapi.Peek]{Name: "PEEK"}
)

// scanQuestion is a query as another member gets it.
type scanQuestion struct {
	Prefix string
	DB     int
	Cursor uint64
	Scope  []string // see acl.Rules.Scope
}

func (q *query) question() scanQuestion {
	return scanQuestion{string(q.prefix), q.db, q.cursor, q.rules.Scope()}
}

type peekQuestion struct {
	Name  string   // of package dbkey
	Types []string // whose values the caller may read
}

// Register implements service.Service.
func (s *Service) Register(r *service.Registry) {
	r.Command(s.Execute, command.RingBrowse, command.RingPeek)

	handleScan(s, keysTopic, s.ownKeys)
	handleScan(s, prefixesTopic, s.ownPrefixes)
	peekTopic.Handle(s.o.Members, s.ownKey)
}

// handleScan answers a topic by a scan, of which one runs at a time.
func handleScan[A any](s *Service, topic peer.Topic[scanQuestion, A], scan func(query) (A, error)) {
	topic.Handle(s.o.Members, func(q scanQuestion) (answer A, err error) {
		rules, err := acl.FromScope(q.Scope)
		if err != nil {
			return answer, err
		}

		s.scanning.Lock()
		defer s.scanning.Unlock()
		return scan(query{[]byte(q.Prefix), q.DB, q.Cursor, rules})
	})
}
