package examine

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/gateway/importer"
	"github.com/ringcache/ringcache/internal/node/compression"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

// Memory is measured, not modelled: the sample is stored in a real engine, and compressed as
// `ringcache compress try` would do it.

const (
	// sampleBytes ends a sample early if the values are large.
	sampleBytes = 64 << 20
	// scratchBytes has room for that and for a last page. Only what is used takes memory.
	scratchBytes = 1 << 30
)

// queuePrefixes are those of job queues. They show one whose workers have not run since the statistics began.
var queuePrefixes = []struct{ prefix, queue string }{
	{"_kombu.binding.", "Celery"},
	{"bull:", "Bull or BullMQ"},
	{"rq:queue", "RQ"},
	{"rq:job:", "RQ"},
}

// polledQueue is the finding for a queue whose workers need no blocking command.
const polledQueue = "if this is a job queue, its jobs would run, but a crash or a full node would lose them; leave a queue on Redis"

// sample is that of one database.
type sample struct {
	report          *Report
	single, cluster setting.Values // the defaults
	scratch         *engine.Engine
	keys            int64 // that the estimate rests on
	bytes           int64 // of these
	full            bool  // further keys are only judged
	huge            int64 // bytes of all values that were too large to read
	unstored        int64 // bytes of the entries that are not in scratch
}

// sampleServer gives each database its share of the sample.
func (r *Report) sampleServer(ctx context.Context, server *importer.Redis, s *importer.Survey, o Options) error {
	for _, db := range slices.Sorted(maps.Keys(s.Keys)) {
		name := fmt.Sprint("db", db)
		if db >= dbkey.MaxDatabases {
			r.find(everyWay(No), name, fmt.Sprintf("ring-cache has at most %d databases", dbkey.MaxDatabases))
			continue
		}
		if usual := (setting.Values{Single: true}).WithDefaults().Databases; db >= usual {
			r.find(everyWay(Check), name, fmt.Sprintf("raise databases: its default is %d", usual))
		}
		if db > 0 {
			r.find(Verdicts{Yes, Yes, Check}, name, "many cluster clients refuse to select a database")
		}

		if err := r.sampleDatabase(ctx, server, dbkey.DB(db), s.Keys[db], o); err != nil {
			return err
		}
	}
	return nil
}

func (r *Report) sampleDatabase(ctx context.Context, server *importer.Redis, db dbkey.DB, keys int64, o Options) error {
	s := sample{report: r}
	s.single = setting.Values{Single: true, MaxMemory: engine.MaxBytesLimit}.WithDefaults()
	s.cluster = setting.Values{MaxMemory: engine.MaxBytesLimit}.WithDefaults()

	// Its clock stands still, so that nothing expires before it is measured.
	var err error
	s.scratch, err = engine.New(engine.Options{MaxBytes: scratchBytes, MaxValue: s.single.MaxValue, Shards: 1,
		Policy: "noeviction", NoBackground: true, Now: time.Now().UnixMilli})
	if err != nil {
		return err
	}
	defer s.scratch.Close()

	share := float64(keys) / float64(r.Keys)
	enough := func() bool {
		s.full = s.keys > int64(share*float64(o.Sample)) || s.bytes >= int64(share*sampleBytes)
		return s.full && !o.All
	}

	before := r.Sampled
	whole, err := server.Sample(ctx, db, enough, s.add)
	if err != nil {
		return err
	}
	if !whole {
		r.Whole = false
		r.find(everyWay(Check), fmt.Sprintf("%d of %d keys in db%d of %s", r.Sampled-before, keys, db, server),
			"only this sample was read, and another key may be too large, of a missing type, or a queue's; add --all to read every key")
		s.unstored += s.huge // they stand for others too
		s.huge = 0
	}

	// Values on which no dictionary can be trained save nothing, and the trial says so beside its error.
	trial, _ := compression.Trial(s.scratch, func(dbkey.DB, []byte) bool { return true })
	stored := s.scratch.Stats().Bytes
	savedShare := float64(trial.MemoryNow-trial.MemoryThen) / float64(max(trial.MemoryNow, 1))
	saved := savedShare * float64(min(trial.MemoryNow, stored))

	scale := float64(keys) / float64(max(s.keys, 1))
	r.Memory += s.huge + int64(scale*float64(stored+s.unstored))
	r.MemoryCompressed += s.huge + int64(scale*(float64(stored+s.unstored)-saved))
	return nil
}

func (s *sample) add(e importer.Entry) error {
	_, key := dbkey.Split(e.Key)
	s.report.Sampled++
	s.judgeKind(&e, key)
	s.judgeSize(&e, key)

	if e.Skip == importer.TooLarge {
		s.huge += e.Size
	}
	if s.full {
		return nil
	}

	s.keys++
	s.bytes += e.Unpacked()
	if e.Skip != importer.TooLarge && (e.Skip != "" || !s.store(&e, key)) {
		s.unstored += e.Size + int64(len(e.Value))
	}
	return nil
}

// store puts an entry into the scratch engine, and reports whether that took it.
func (s *sample) store(e *importer.Entry, key []byte) bool {
	slot := ring.Slot(key)
	tx := s.scratch.LockAny(slot)
	defer tx.Unlock()

	var reply resp.Writer
	run := func(name string, rest ...[]byte) {
		args := append([][]byte{[]byte(name), key}, rest...)
		exec.Run(&exec.Call{Cmd: command.Lookup(args[0]), Args: args, Slot: slot, Tx: tx, W: &reply, Eng: s.scratch})
	}

	deadline := fmt.Append(nil, e.Deadline)
	switch {
	case e.Type != "":
		run("RESTORE", deadline, e.Value, []byte("REPLACE"), []byte("ABSTTL"))
	case e.Deadline != 0:
		run("SET", e.Value, []byte("PXAT"), deadline)
	default:
		run("SET", e.Value)
	}
	return reply.Buf[0] != '-'
}

func shown(e *importer.Entry) string { return fmt.Sprintf("key %.60s", importer.Shown(e.Key)) }

func (s *sample) judgeKind(e *importer.Entry, key []byte) {
	r := s.report

	switch e.Skip {
	case "", importer.Gone, importer.TooLarge:
	case importer.NoDump, importer.Unreadable, importer.NotString:
		r.find(everyWay(Check), shown(e), "such keys could not be read, so the estimate of memory lacks them; allow TYPE and DUMP")
	default: // the name of a type
		r.find(everyWay(No), shown(e)+" ("+e.Skip+")", "ring-cache has only strings, hashes, sets, sorted sets and lists")
	}

	if e.Type == "" && (bytes.HasPrefix(e.Value, []byte("HYLL\x00")) || bytes.HasPrefix(e.Value, []byte("HYLL\x01"))) {
		r.find(everyWay(No), shown(e), command.WhyOmitted([]byte("PFADD")))
	}
	if e.Type != "" && bytes.Contains(key, []byte("queues:")) { // Laravel's, behind the application's prefix
		r.find(everyWay(Check), shown(e), polledQueue)
	}
	for _, q := range queuePrefixes {
		if e.Type != "" && bytes.HasPrefix(key, []byte(q.prefix)) {
			r.find(everyWay(No), "keys "+q.prefix+"*", "these belong to "+q.queue+", whose jobs would never run; leave the queue on Redis, and move only the cache")
		}
	}
}

func (s *sample) judgeSize(e *importer.Entry, key []byte) {
	against := func(name string, size int64, single, cluster int) {
		if size <= int64(cluster) {
			return
		}

		v := Verdicts{Yes, Check, Check}
		if size > int64(single) {
			v.Single = Check
		}
		s.report.find(v, fmt.Sprintf("%s (%d bytes)", shown(e), size), fmt.Sprintf("raise %s: its default is %s in a cluster, and up to %s on a single node",
			name, setting.FormatSize(int64(cluster)), setting.FormatSize(int64(single))))
	}

	against("max-value", e.Largest(), s.single.MaxValue, s.cluster.MaxValue)
	if e.Type != "" {
		against("max-collection", e.Size, s.single.MaxCollection, s.cluster.MaxCollection)
	}
	if e.Type != "" && e.Skip == importer.TooLarge {
		v := Verdicts{Yes, Check, Check}
		if e.Size > int64(s.single.MaxValue) {
			v.Single = Check
		}
		s.report.find(v, shown(e), "reading so large a collection would hold up the server; make sure that none of its elements is above max-value")
	}
	if len(key) > engine.DefaultMaxKey {
		s.report.find(everyWay(No), shown(e), "a key's name has at most "+setting.FormatSize(engine.DefaultMaxKey))
	}
}
