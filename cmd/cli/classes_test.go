package cli

import (
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

func TestStatusSaysInWordsWhatBecameOfAClass(t *testing.T) {
	for want, use := range map[string]controlapi.ClassUse{
		"0 evicted; it matches no key":              {Quota: 3 << 20, UsualQuota: 3 << 20},
		"0 evicted; grown from 2.0mb for an absent": {Bytes: 1, Quota: 3 << 20, UsualQuota: 2 << 20},
		"1b of 3.0mb, replicas 0b, 0 evicted\n":     {Bytes: 1, Quota: 3 << 20}, // from an earlier release
		"0b of 3.0mb, replicas 1.0kb, 0 evicted\n":  {ReplicaBytes: 1 << 10, Quota: 3 << 20, UsualQuota: 3 << 20},
	} {
		var out strings.Builder
		classLines(&out, []controlapi.Class{{Use: use}})
		contains(t, out.String(), want)
	}
}
