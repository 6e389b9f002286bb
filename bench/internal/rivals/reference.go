package rivals

import (
	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/maypok86/otter/v2"
)

type ott struct {
	c *otter.Cache[string, []byte]
}

func newOtter(l Limit) (Cache, error) {
	o := &otter.Options[string, []byte]{MaximumSize: l.Items}
	if l.Weight > 0 {
		o.MaximumSize, o.MaximumWeight = 0, uint64(l.Weight)
		o.Weigher = func(_ string, v []byte) uint32 { return uint32(len(v)) }
	}
	c, err := otter.New(o)
	return ott{c}, err
}

func (o ott) Get(_ []byte, key string) ([]byte, bool) { return o.c.GetIfPresent(key) }
func (o ott) Set(key string, value []byte)            { o.c.Set(key, value) }
func (o ott) Len() int                                { return o.c.EstimatedSize() }
func (o ott) Sync()                                   { o.c.CleanUp() }
func (o ott) Close() {
	o.c.InvalidateAll()
	o.c.StopAllGoroutines()
}

type hashi struct {
	c *lru.Cache[string, []byte]
}

func newLRU(l Limit) (Cache, error) {
	c, err := lru.New[string, []byte](l.Items)
	return hashi{c}, err
}

func (h hashi) Get(_ []byte, key string) ([]byte, bool) { return h.c.Get(key) }
func (h hashi) Set(key string, value []byte)            { h.c.Add(key, value) }
func (h hashi) Len() int                                { return h.c.Len() }
func (h hashi) Sync()                                   {}
func (h hashi) Close()                                  { h.c.Purge() }
