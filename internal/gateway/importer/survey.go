package importer

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// maxSampled is the size from which a sample notes only how large a value is. Reading it would hold up
// the server's clients.
const maxSampled = 1 << 20

// Survey is what a server tells about itself.
type Survey struct {
	Info    map[string]string // with the statistics of commands
	Config  map[string]string // empty if CONFIG is refused, as by most hosted services
	Keys    map[int]int64     // by database
	Blocked []string          // the command of each client that waits in one
}

// Number returns a field of INFO, or 0.
func (s *Survey) Number(field string) int64 {
	n, _ := strconv.ParseInt(s.Info[field], 10, 64)
	return n
}

// Survey asks the server. It needs INFO, and does without the rest.
func (r *Redis) Survey(ctx context.Context) (*Survey, error) {
	info, err := r.keys.info(ctx, r.addr, "all")
	if err != nil {
		return nil, err
	}
	keyspace, err := r.keys.ask(ctx, r.addr, "INFO", "keyspace")
	if err != nil {
		return nil, err
	}
	s := &Survey{Info: info, Config: map[string]string{}, Keys: KeysByDatabase(keyspace.Text())}

	config, _ := r.keys.ask(ctx, r.addr, "CONFIG", "GET", "*")
	for pair := range slices.Chunk(config.Elems, 2) {
		s.Config[pair[0].Text()] = pair[len(pair)-1].Text()
	}

	// The statistics may count a blocking command only when it returns.
	if s.Number("blocked_clients") > 0 {
		clients, _ := r.keys.ask(ctx, r.addr, "CLIENT", "LIST")
		for line := range strings.Lines(clients.Text()) {
			if strings.Contains(clientField(line, "flags"), "b") {
				s.Blocked = append(s.Blocked, clientField(line, "cmd"))
			}
		}
	}
	return s, ctx.Err()
}

func clientField(line, name string) string {
	_, rest, _ := strings.Cut(strings.TrimSpace(line), " "+name+"=")
	value, _, _ := strings.Cut(rest, " ")
	return value
}

// Sample yields keys of a database until there are enough, and reports whether these were all. SCAN goes by
// the hashes of the keys, so its first pages are a fair sample. enough is asked between pages, because
// within one the entries come by type and size.
func (r *Redis) Sample(ctx context.Context, db dbkey.DB, enough func() bool, yield func(Entry) error) (whole bool, err error) {
	whole = true
	how := reading{maxValue: maxSampled, maxUsage: maxSampled, enough: func() bool {
		whole = !enough()
		return !whole
	}}

	err = r.readDatabase(ctx, db, how, yield)
	return whole, err
}

// Unpacked returns the bytes of what was read, without Redis's compression.
func (e *Entry) Unpacked() int64 { return int64(len(e.Key) + max(len(e.Value), e.extent.bytes)) }

// Largest returns the bytes that max-value has to admit: those of a string, or of a collection's largest
// element if that is known.
func (e *Entry) Largest() int64 {
	if e.Type != "" {
		return int64(e.extent.largest)
	}
	return max(e.Size, int64(len(e.Value)))
}
