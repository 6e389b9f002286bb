package controlapi

import "slices"

// nearQuota is the part of a quota from which a class is reported, so that there is time to raise it.
const nearQuota = 0.9

// ClassUse is what a key class takes.
type ClassUse struct {
	Name         string `json:"name"`
	Quota        int64  `json:"quota"`
	Bytes        int64  `json:"bytes"`
	Evicted      int64  `json:"evicted"`       // keys, since the start or the last change of any class
	ReplicaQuota int64  `json:"replica_quota"` // 0: a full node keeps no replicas
	ReplicaBytes int64  `json:"replica_bytes"`
}

// Class is a key class in the whole cluster. Each member has its own quotas, so the sums can look
// well while one of them evicts.
type Class struct {
	Use     ClassUse `json:"use"`     // of all members together
	Fullest string   `json:"fullest"` // the address of the member with the greatest Fill
	Fill    float64  `json:"fill"`    // of its quota for keys or for replicas; it can exceed 1
	AtQuota bool     `json:"at_quota"`
}

// Classes is the reply to RING INSPECT CLASSES.
type Classes struct {
	Classes []Class  `json:"classes"`
	Silent  []string `json:"silent"` // members that did not answer, or run a release without classes
}

// ClassesOf adds up the members' classes by name.
func ClassesOf(nodes []Node) (all Classes) {
	for i := range nodes {
		n := &nodes[i]
		if len(n.Figures.Rules) == 0 {
			all.Silent = append(all.Silent, n.Addr)
		}

		for _, use := range n.Figures.Classes {
			at := slices.IndexFunc(all.Classes, func(c Class) bool { return c.Use.Name == use.Name })
			if at < 0 {
				at = len(all.Classes)
				all.Classes = append(all.Classes, Class{Use: ClassUse{Name: use.Name}})
			}
			all.Classes[at].add(n.Addr, use)
		}
	}

	return all
}

func (c *Class) add(addr string, use ClassUse) {
	c.Use.Quota += use.Quota
	c.Use.Bytes += use.Bytes
	c.Use.Evicted += use.Evicted
	c.Use.ReplicaQuota += use.ReplicaQuota
	c.Use.ReplicaBytes += use.ReplicaBytes

	if fill := max(fillOf(use.Bytes, use.Quota), fillOf(use.ReplicaBytes, use.ReplicaQuota)); fill >= c.Fill {
		c.Fullest = addr
		c.Fill = fill
		c.AtQuota = fill >= nearQuota
	}
}

func fillOf(bytes, quota int64) float64 {
	if quota <= 0 {
		return 0
	}
	return float64(bytes) / float64(quota)
}
