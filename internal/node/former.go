package node

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/lib/textfile"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// Over the months all seeds may be replaced, and nobody looks for a member that has left in good order. So a node
// remembers its members, and asks them at a start if the seeds lead to no running cluster.
//
// That must never unite what an operator has parted. So the file counts only under the seeds that it was written
// with, a drain removes it, and a former member is joined only if it remembers this node too.

const (
	formerFile   = "members.json"
	formerFormat = 1

	// maxFormer members are remembered, and the latest maxFormerAsked of them are asked.
	maxFormer      = 1024
	maxFormerAsked = 32
)

// formerRecord is the content of the file.
type formerRecord struct {
	Format  int            `json:"format"`
	ID      string         `json:"id"`
	Cluster string         `json:"cluster"`
	Seeds   []string       `json:"seeds"`
	Members []formerMember `json:"members"`
}

type formerMember struct {
	ID   string `json:"id"`
	Addr string `json:"addr"`
}

// formerMembers are the others that a node has been in a cluster with.
type formerMembers struct {
	n       *Node
	path    string       // "": they are not kept
	head    formerRecord // without Members
	changed await.Signal
	refusal atomic.Pointer[error] // see mayStartAlone

	mu    sync.Mutex
	list  []formerMember // the latest first; replaced, never changed
	noted *topology.View
}

// Register implements service.Service.
func (f *formerMembers) Register(r *service.Registry) {
	o := &f.n.o
	if o.Standalone || o.Port == 0 {
		return
	}

	f.changed = await.NewSignal()
	r.Hook(service.Hooks{Tick: f.note, Joined: func(context.Context) { f.note() }})
	if f.path == "" {
		return
	}

	found := f.list
	r.Hook(service.Hooks{Run: func() { f.keep(found) }})
}

// open reads the file, if the node keeps one.
func (f *formerMembers) open() {
	o := &f.n.o
	if o.Standalone || (o.Port == 0) {
		return
	}
	if o.DataDir == "" || o.Discovers { // a discovery knows better, and nothing tells whether it is still the same one
		return
	}

	f.path = filepath.Join(o.DataDir, formerFile)
	f.head = formerRecord{Format: formerFormat, ID: f.n.id.String(), Cluster: o.ClusterName, Seeds: slices.Sorted(slices.Values(o.Seeds))}
	if len(o.Seeds) == 0 { // a copy of the directory on another machine must stay alone
		f.head.Seeds = []string{o.advertisedAddr()}
	}
	if err := f.read(); err != nil && !errors.Is(err, fs.ErrNotExist) {
		f.n.log.Warn("the former members are not known; only the seeds are asked", "file", f.path, "error", err)
	}
}

// advertisedAddr is the address that the node will have in the View.
func (o *Options) advertisedAddr() string {
	self := topology.Member{Host: o.Host, Port: o.Port}

	return self.Addr()
}

func (f *formerMembers) read() error {
	text, err := os.ReadFile(f.path)
	if err != nil {
		return err
	}

	var kept formerRecord
	if err := json.Unmarshal(text, &kept); err != nil {
		return err
	}

	if kept.Format == formerFormat && kept.ID == f.head.ID && kept.Cluster == f.head.Cluster && slices.Equal(kept.Seeds, f.head.Seeds) {
		f.list = kept.Members
	}
	return nil
}

// keep writes the file after each change, until the node closes.
func (f *formerMembers) keep(written []formerMember) {
	for open := true; open; {
		await.Receive(f.n.ctx, f.changed)
		open = f.n.ctx.Err() == nil
		f.note()

		record := f.head
		record.Members = f.latest()
		if f.n.control.Removed() {
			record.Members = nil
		}
		if slices.Equal(record.Members, written) {
			continue
		}

		if err := record.write(f.path); err != nil {
			f.n.log.Warn("the members are not remembered for the next start, which then depends on the seeds", "error", err)
			continue
		}
		written = record.Members
	}
}

func (r *formerRecord) write(path string) error {
	if len(r.Members) == 0 {
		return os.Remove(path)
	}

	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}

	return textfile.Replace(path, append(text, '\n'))
}

// note puts the members of the recent Views first.
func (f *formerMembers) note() {
	f.mu.Lock()
	defer f.mu.Unlock()

	p := f.n.pub.Load()
	if p.view == f.noted {
		return
	}

	var list []formerMember
	seen := map[string]bool{f.n.id.String(): true}
	for _, v := range append([]*topology.View{p.view}, p.previous...) {
		for _, m := range v.Members() {
			id := m.ID.String()
			if !seen[id] && !f.n.control.LeftForGood(&m) {
				list = append(list, formerMember{id, m.Addr()})
			}
			seen[id] = true
		}
	}
	for _, m := range f.list {
		if !seen[m.ID] && len(list) < maxFormer {
			list = append(list, m)
		}
	}

	f.noted = p.view
	f.list = list
	f.changed.Notify()
}

func (f *formerMembers) latest() []formerMember {
	f.mu.Lock()
	defer f.mu.Unlock()

	return f.list
}

// asked returns those that a start looks for.
func (f *formerMembers) asked() []formerMember {
	all := f.latest()

	return all[:min(len(all), maxFormerAsked)]
}

// mayStartAlone fails if the latest search has met a former member that runs another release. The cluster is then
// still there, and this node would found a second one beside it.
func (f *formerMembers) mayStartAlone() error {
	if refusal := f.refusal.Load(); refusal != nil {
		return *refusal
	}

	return nil
}

// welcomes tells whether a former member may join by this node. One that is starting itself gives the
// seeds their time first: they would found a second cluster if they have lost their files.
func (f *formerMembers) welcomes(asker topology.NodeID) bool {
	n := f.n
	if f.changed == nil || (!n.active.Load() && n.clock.Now().Sub(n.started) < n.o.JoinTimeout) {
		return false
	}

	f.note()
	id := asker.String()
	return slices.ContainsFunc(f.latest(), func(m formerMember) bool { return m.ID == id })
}

// join is membership.Bootstrap.Former.
func (f *formerMembers) join(ctx context.Context, metSeed bool) bool {
	n := f.n
	if f.path == "" || len(f.latest()) == 0 {
		return false
	}

	// Seeds that restart together meet each other, and not yet their cluster.
	if metSeed {
		n.awaitPeers(ctx)
		if slices.ContainsFunc(n.View().Members(), func(m topology.Member) bool { return m.State != topology.Joining }) {
			return false
		}
	}

	addr := f.find(ctx)
	if addr == "" || !n.joinAt(ctx, []string{addr}) {
		return false
	}

	n.log.Info("found the cluster by a former member", "member", addr)
	return true
}

// find returns the first address at which this node is welcome, or "".
func (f *formerMembers) find(ctx context.Context) string {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithTimeout(ctx, formerWait)
	defer cancel()

	f.refusal.Store(nil)
	asked := f.asked()
	answers := make(chan string, len(asked))
	for _, m := range asked {
		wg.Go(func() { // ends with ctx
			_, standing, err := f.n.conns.AskOnce(ctx, m.Addr, "RC.STANDING")
			if errors.Is(err, errs.ErrOtherRelease) {
				f.refusal.Store(&err)
			}
			if err != nil || len(standing.Elems) < 4 || standing.Elems[3].Int == 0 {
				m.Addr = ""
			}
			answers <- m.Addr
		})
	}

	for range asked {
		if addr := <-answers; addr != "" {
			return addr
		}
	}
	return ""
}
