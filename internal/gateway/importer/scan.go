package importer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// Redis is one server that answers SCAN.
type Redis struct {
	// OneDatabase makes it give only the keys of the database in its options, as those of database 0.
	OneDatabase bool

	addr         string
	keys, values server
	db           int // of the options
}

const doorHint = "; for Twemproxy or Codis, give their servers as --from and the proxy as --through"

// OpenRedis returns the server at addr, or all primaries of its cluster. If door is not empty,
// values are read through the proxy at that address, which ignores leftovers on the wrong server.
func OpenRedis(ctx context.Context, o respclient.Options, addr, door string) ([]*Redis, error) {
	keys, err := connect(ctx, o, false, addr)
	if broken, ok := errors.AsType[*respclient.Error](err); ok && broken.Sent {
		err = fmt.Errorf("%w%s", err, doorHint)
	}
	if err != nil {
		return nil, err
	}
	values := keys
	if door != "" {
		values, err = connect(ctx, o, true, door)
	} else if info, _ := keys.info(ctx, addr, "replication"); info["role"] == "slave" && slices.Contains(keys.Nodes(), addr) {
		err = fmt.Errorf("%s is a replica and may still have deleted values; read from its primary", addr)
	}
	if err != nil {
		return nil, errors.Join(err, keys.Close())
	}
	var all []*Redis
	for _, node := range keys.Nodes() {
		all = append(all, &Redis{OneDatabase: door != "", addr: node, keys: keys, values: values, db: o.DB})
	}
	return all, nil
}

func (r *Redis) String() string { return r.addr }

// Close closes the connections, which it shares with the others of its OpenRedis.
func (r *Redis) Close() error { return errors.Join(r.keys.Close(), r.values.Close()) }

// errNextDatabase, from yield, makes Read go on with the next database.
var errNextDatabase = errors.New("enough of this database")

// Read implements Source. If the server does not tell which databases have keys, it reads one.
func (r *Redis) Read(ctx context.Context, maxValue int, yield func(Entry) error) error {
	info, _ := r.keys.ask(ctx, r.addr, "INFO", "keyspace")
	counts := KeysByDatabase(info.Text())
	wanted := []dbkey.DB{0}
	var skipped []Entry
	for _, db := range slices.Sorted(maps.Keys(counts)) {
		switch {
		case db == r.db:
		case r.OneDatabase || db >= dbkey.MaxDatabases:
			skipped = append(skipped, Entry{Key: fmt.Append(nil, "db", db), Skip: OtherDB, Count: counts[db]})
		default:
			wanted = append(wanted, dbkey.DB(db))
		}
	}
	for _, db := range wanted {
		if err := r.readDatabase(ctx, db, reading{maxValue: maxValue, maxUsage: MaxUsage}, yield); err != nil && !errors.Is(err, errNextDatabase) {
			return err
		}
	}
	return yieldAll(append(skipped, r.libraries(ctx)...), yield)
}

// reading says how much of a database is read.
type reading struct {
	maxValue int         // bytes of a string
	maxUsage int64       // MEMORY USAGE of a collection
	enough   func() bool // asked after each page; may be nil
}

func (r *Redis) readDatabase(ctx context.Context, db dbkey.DB, how reading, yield func(Entry) error) error {
	keys, err := r.keys.in(ctx, db)
	if err != nil {
		return err
	}
	var pace backoff
	for cursor := "0"; ; {
		began := time.Now()
		page, err := keys.ask(ctx, r.addr, "SCAN", cursor, "COUNT", strconv.Itoa(batchKeys))
		switch {
		case code(page) == "ERR":
			return fmt.Errorf("%w%s", err, doorHint)
		case err != nil:
			return err
		case len(page.Elems) != 2:
			return fmt.Errorf("%w: the reply to SCAN has no cursor", errs.ErrProtocol)
		}
		pace.after(ctx, time.Since(began))
		if err := r.readPage(ctx, db, page.Elems[1].Elems, how, yield); err != nil {
			return err
		}
		cursor = page.Elems[0].Text()
		if cursor == "0" || (how.enough != nil && how.enough()) {
			return nil
		}
	}
}

// readPage asks for the sizes first, so that a batch is bounded and huge values stay where they are.
func (r *Redis) readPage(ctx context.Context, db dbkey.DB, keys []resp.Value, how reading, yield func(Entry) error) error {
	page := make([]Entry, len(keys))
	for i, key := range keys {
		page[i].Key = dbkey.Name(db, key.Str)
	}
	values := batch{send: func(of []Entry) error {
		entries, err := r.values.lookUp(ctx, of)
		if err != nil {
			return err
		}
		return yieldAll(entries, yield)
	}}
	var others []Entry
	sizes, err := r.values.askEach(ctx, "STRLEN", page)
	for i := 0; err == nil && i < len(page); i++ {
		switch size := sizes[i]; {
		case code(size) == "WRONGTYPE":
			others = append(others, page[i])
		case size.Int > int64(how.maxValue):
			err = yield(Entry{Key: page[i].Key, Skip: TooLarge, Size: size.Int})
		default:
			err = values.add(page[i], int(size.Int))
		}
	}
	if err == nil && len(others) > 0 {
		err = r.readOthers(ctx, others, how.maxUsage, &values, yield)
	}
	if err != nil {
		return err
	}
	return values.flush()
}

// libraries names the server's libraries of functions, if it tells.
func (r *Redis) libraries(ctx context.Context) (skipped []Entry) {
	list, _ := r.keys.ask(ctx, r.addr, "FUNCTION", "LIST")
	for _, library := range list.Elems {
		name, _ := library.Find("library_name")
		skipped = append(skipped, Entry{Key: name.Str, Skip: Functions})
	}
	return skipped
}

// Writes returns how often the server has run each command that writes, other than deletes. Once
// all proxies are at step 3 these numbers stand still, unless a client goes past the proxies.
func (r *Redis) Writes(ctx context.Context) (map[string]int64, error) {
	stats, err := r.keys.info(ctx, r.addr, "commandstats")
	if err != nil {
		return nil, err
	}
	question := []string{"COMMAND", "INFO", "set"}
	for field := range stats {
		if name, ok := strings.CutPrefix(field, "cmdstat_"); ok && name != "del" && name != "unlink" {
			question = append(question, name)
		}
	}
	commands, err := r.keys.ask(ctx, r.addr, question...)
	writes := map[string]int64{}
	for _, c := range commands.Elems {
		if len(c.Elems) < 3 || !slices.ContainsFunc(c.Elems[2].Elems, func(flag resp.Value) bool { return flag.Text() == "write" }) {
			continue
		}
		name, calls := c.Elems[0].Text(), int64(0)
		if _, err := fmt.Sscanf(stats["cmdstat_"+name], "calls=%d", &calls); err == nil {
			writes[name] = calls
		}
	}
	return writes, err
}
