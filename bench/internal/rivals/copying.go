package rivals

import "github.com/ringcache/ringcache/local"

type ours struct{ c *local.Bytes }

func newOurs(l Limit, policy string) (Cache, error) {
	c, err := local.New(local.Options{MaxMemory: l.Memory, Policy: policy, Seed: l.Seed, MaxValue: l.MaxValue})
	return ours{c}, err
}

func (o ours) Get(dst []byte, key string) ([]byte, bool) { return o.c.Get(dst, bytesOf(key)) }
func (o ours) Set(key string, value []byte)              { _ = o.c.Set(bytesOf(key), value, 0) }
func (o ours) Len() int                                  { return o.c.Len() }
func (o ours) Sync()                                     {}
func (o ours) Close()                                    { o.c.Close() }
