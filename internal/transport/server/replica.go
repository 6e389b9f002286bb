package server

import (
	"bytes"
	"math"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// declareReplicaAge handles CLIENT CAPA next-replica=<ms>. It takes the place of READONLY for one command.
// An earlier release ignores the word and redirects, so it never gives an answer of unknown age.
func (s *Session) declareReplicaAge(word []byte) {
	digits, found := bytes.CutPrefix(word, []byte("next-replica="))
	if !found {
		return
	}

	if age, ok := resp.ParseInt(digits); ok && age > 0 {
		s.replicaAge = uint16(min(age, math.MaxUint16)) // a lower limit is always safe
	}
}

// ReplicaAge is by how many ms a replica that answers the current command may be behind; 0 if the client has not said.
func (s *Session) ReplicaAge() int64 { return int64(s.replicaAge) }
