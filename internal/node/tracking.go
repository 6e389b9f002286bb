package node

import "github.com/ringcache/ringcache/internal/storage/notify"

func (n *Node) openTracking() {
	n.track = notify.New(n.eng, n.o.TrackingKeys, func(channel, message []byte) {
		if n.front != nil {
			n.front.Publish(channel, message, false)
		}
	})
}

// Notifier tells clients about changes of this node's keys. Keyspace events may be
// switched on once a Front is attached.
func (n *Node) Notifier() *notify.Notifier { return n.track }
