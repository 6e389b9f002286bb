package proxy

import (
	"strings"
	"testing"
)

func TestManagedServerIsTakenForCodis(t *testing.T) {
	t.Parallel()
	for refusal, fragile := range map[string]bool{
		"-ERR command is not allowed":                           false,
		"-ERR Cluster is disabled":                              false,
		"-ERR handle request, command 'CLUSTER' is not allowed": true,
		hangUp: true,
	} {
		s := startScripted(t, func(_ int, line string) string {
			if strings.HasPrefix(line, "CLUSTER") {
				return refusal
			}
			return ""
		})
		p := startProxy(t, Options{}, s.addrs[0])
		dial(t, p.Addr()).want("GET k", "k")
		if sh := p.sides[New].shape.Load(); sh.fragile != fragile || sh.cluster {
			t.Errorf("%s: %+v", refusal, *sh)
		}
	}
}
