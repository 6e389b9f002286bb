package machines

import (
	"io"
	"os"
	"path/filepath"
	"sync"
)

// logFolder has a file for each server and proxy, in which a process's output follows that of its predecessors.
// It is safe for concurrent use.
type logFolder struct {
	path string // "" keeps no files

	mu    sync.Mutex
	files map[string]*os.File
}

// open returns the log of a name, or nil without a folder.
func (f *logFolder) open(name string) (io.Writer, error) {
	if f.path == "" {
		return nil, nil
	}

	f.mu.Lock()
	defer f.mu.Unlock()

	if file := f.files[name]; file != nil {
		return file, nil
	}

	file, err := os.Create(filepath.Join(f.path, name+".log"))
	if err != nil {
		return nil, err
	}
	f.files[name] = file

	return file, nil
}

// close follows the end of all processes.
func (f *logFolder) close() {
	for _, file := range f.files {
		_ = file.Close()
	}
}
