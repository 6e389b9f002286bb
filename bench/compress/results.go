package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/ringcache/ringcache/internal/lab/published"
)

// result is what the runs of one part have measured.
type result = published.Result

// load returns the saved results by part.
func load(path string) (map[string]*result, error) {
	results := map[string]*result{}
	data, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(data, &results)
	}
	return results, err
}

// save keeps the file's other parts, so that each can be measured by itself.
func save(path, part string, r *result) error {
	results, err := load(path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("%s: %w", path, err)
	}

	results[part] = r
	data, err := json.Marshal(results)
	if err != nil {
		return err
	}

	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, append(data, '\n'), 0o644)
}
