package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/cmd/cli/internal/redisconf"
	"github.com/ringcache/ringcache/internal/gateway/dumpfile"
	"github.com/ringcache/ringcache/internal/gateway/importer"
	"github.com/ringcache/ringcache/internal/lib/textfile"
	"github.com/ringcache/ringcache/internal/node"
)

// A node that takes the place of a Redis begins with the keys of its dump.rdb. That file stays as it is, and is outdated
// from the first client's write on: loading it again would bring deleted sessions back. So a file in the node's
// directory says how far the load has come, and is on the disk before any client is served.
const (
	// loadingFile is there from before the node's ID until the end of the load. If the process is killed meanwhile, the next one starts over.
	loadingFile = "dump.loading"
	// loadedFile takes its place. A node with save "" has nothing else in its directory.
	loadedFile = "dump.loaded"
	// nodeIDFile shows that some node has run with the directory.
	nodeIDFile = "node.id"
)

// firstLoad is the load of Redis's snapshot at a node's first start. A nil one does nothing.
type firstLoad struct {
	snapshot string
	dir      string // where the load is noted
	ownsDir  bool   // nothing else is in it
	resumes  bool   // an earlier load was killed, and may have left a warm file
	warmDir  string
	log      *slog.Logger
}

// findFirstLoad returns nil unless there is a snapshot that no node has outdated. It must precede whatever makes the data directory.
// It fails if a node with another port has loaded the snapshot: only the user knows whether this one takes its place.
func findFirstLoad(c *config.Config) (*firstLoad, error) {
	o := &c.Options
	if c.Redis.Snapshot == "" {
		return nil, nil
	}

	l := &firstLoad{snapshot: c.Redis.Snapshot, dir: cmp.Or(o.DataDir, c.Redis.NodeDir), warmDir: o.WarmDir, log: o.Logger}
	l.resumes = !isAbsent(l.path(loadingFile))
	l.ownsDir = (l.dir == c.Redis.NodeDir) || isAbsent(l.dir)

	if isAbsent(l.snapshot) {
		_ = os.Remove(l.path(loadingFile)) // if it is there, the user has chosen to start empty
		return nil, nil
	}
	if !l.resumes && slices.ContainsFunc([]string{l.dir, c.Redis.NodeDir, o.WarmDir}, hasServed) {
		return nil, nil
	}

	if earlier := l.findEarlierLoad(filepath.Dir(c.Redis.NodeDir)); earlier != "" {
		return nil, fmt.Errorf("%s has been loaded before, by the node of %s, and would bring back the keys that were deleted since\n"+
			"  to go on with that node's keys, stop it and move what its directory holds to %s\n"+
			"  to start without keys, move the file away, or give dbfilename \"\"\n"+
			"  to load the file all the same, remove %s", l.snapshot, earlier, l.dir, filepath.Join(earlier, loadedFile))
	}

	return l, nil
}

// findEarlierLoad returns the node's directory in Redis's dir that notes a load of the snapshot, or "". It compares
// only the names of the files, since dir may have been spelled or mounted differently then.
func (l *firstLoad) findEarlierLoad(redisDir string) string {
	entries, _ := os.ReadDir(redisDir) // what cannot be read tells of no load

	for _, entry := range entries {
		dir := filepath.Join(redisDir, entry.Name())
		if !strings.HasPrefix(entry.Name(), redisconf.NodeDirPrefix) {
			continue
		}

		note, err := os.ReadFile(filepath.Join(dir, loadedFile))
		if (err == nil) && (filepath.Base(strings.TrimSuffix(string(note), "\n")) == filepath.Base(l.snapshot)) {
			return dir
		}
	}

	return ""
}

func isAbsent(path string) bool {
	_, err := os.Stat(path)

	return errors.Is(err, fs.ErrNotExist)
}

// hasServed reports whether a directory is that of a node which clients may have used.
func hasServed(dir string) bool {
	files, _ := os.ReadDir(dir) // a node cannot have run with one that cannot be read

	used := false
	for _, file := range files {
		if file.Name() == loadingFile {
			return false
		}
		used = used || (file.Name() == nodeIDFile) || (file.Name() == loadedFile) || (filepath.Ext(file.Name()) == ".arena")
	}

	return used
}

func (l *firstLoad) path(name string) string { return filepath.Join(l.dir, name) }

// begin arranges the load, once the node has claimed its directory. It returns nil if that belongs to another server.
func (l *firstLoad) begin(standIn *node.StandIn, o *ringcache.Options) (*firstLoad, error) {
	if l == nil {
		return nil, nil
	}

	// Another server may have got the directory first, or have been loading while this one waited for it.
	isTaken := (standIn.AwaitDir != nil) || (standIn.SnapshotDir && (o.DataDir == "") && !isAbsent(l.path(claimFile)))
	if isTaken || hasServed(l.dir) {
		return nil, nil
	}

	err := os.MkdirAll(l.dir, 0o755)
	if err == nil {
		err = textfile.Replace(l.path(loadingFile), []byte(l.snapshot+"\n"))
	}
	if err != nil {
		return nil, l.failure(fmt.Errorf("it is loaded only once, which must be noted in %s: %w", l.dir, adviseOwner(err, &ringcache.Options{DataDir: l.dir})))
	}

	standIn.Fill = l.fill

	return l, nil
}

// fill is node.StandIn.Fill.
func (l *firstLoad) fill(ctx context.Context, empty node.Filling) error {
	began := time.Now()
	l.log.Info("loading the keys that Redis has left; clients wait meanwhile", "file", l.snapshot)

	file, err := dumpfile.Open(ctx, l.snapshot, importer.AllDatabases)
	if err != nil {
		return l.failure(err)
	}
	defer file.Close()

	keys, err := importer.Load(ctx, file, empty)
	if err == nil {
		err = l.noteLoaded()
	}
	if err != nil {
		return l.failure(cmp.Or(ctx.Err(), err))
	}

	l.log.Info("loaded the keys that Redis has left; no later start does that again", "file", l.snapshot, "keys", keys,
		"took", time.Since(began).Round(time.Millisecond).String())

	return nil
}

func (l *firstLoad) noteLoaded() error {
	if err := os.Rename(l.path(loadingFile), l.path(loadedFile)); err != nil {
		return err
	}

	dir, err := os.Open(l.dir)
	if err != nil {
		return err
	}
	_ = dir.Sync() // some systems cannot do that for a directory

	return dir.Close()
}

func (l *firstLoad) failure(err error) error {
	return fmt.Errorf("%s cannot be loaded: %w\n  to start without its keys, move that file away, or give dbfilename \"\"", l.snapshot, err)
}

// undo removes what a start has left that has served nobody, so that the next one is a first start too.
func (l *firstLoad) undo() {
	if l == nil {
		return
	}

	// The warm file of a killed load would pass for that of a node which has served, unless loadingFile stays.
	if l.resumes && (!l.ownsDir || (l.warmDir != "")) {
		return
	}

	// The ID goes before loadingFile. Without that file, it would say that the node has served.
	for _, name := range []string{nodeIDFile, loadedFile, claimFile, loadingFile} {
		_ = os.Remove(l.path(name)) // most starts have made only some of them
	}
	if l.ownsDir {
		_ = os.RemoveAll(l.dir) // what stays keeps no later start from loading
	}
}
