package main

import (
	"bytes"

	"github.com/ringcache/ringcache/eviction"
)

// quotas has a row for each class. The first is for the keys of no tenant.
var quotas = [...]struct {
	prefix  []byte
	percent int64
}{
	{nil, 10},
	{[]byte("acme:"), 40},
	{[]byte("globex:"), 30},
	{[]byte("initech:"), 20},
}

// tenantQuotas keeps one tenant from pushing out the keys of the others. A tenant may use
// memory that is free, but loses what exceeds its quota before any other loses a key.
type tenantQuotas struct{}

// Class gives each tenant a class of its own.
func (tenantQuotas) Class(w eviction.Write) int {
	for class := 1; class < len(quotas); class++ {
		if bytes.HasPrefix(w.Key, quotas[class].prefix) {
			return class
		}
	}

	return 0
}

// Score evicts from the tenants above their quotas first.
func (tenantQuotas) Score(g eviction.Segment) int64 {
	if g.ClassBytes[g.Class] > g.MaxBytes/100*quotas[g.Class].percent {
		return score(first, g)
	}

	return score(usual, g)
}

// Judge decides about each entry of that segment.
func (tenantQuotas) Judge(r eviction.Record) eviction.Verdict { return keepIfRead(r) }
