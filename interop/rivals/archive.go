package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/ringcache/ringcache/internal/testkit/published"
)

// archive holds the current results of studies, with a file for each run of each contender.
type archive struct{ dir string }

// outcome is all saved runs of a study, by contender.
type outcome struct {
	study
	runs map[string][]*result
}

func (a archive) path(s study, contender string, seed int) string {
	return filepath.Join(a.dir, s.name, fmt.Sprintf("%s.%d.json", contender, seed))
}

func (a archive) files(s study, who contender) []string {
	paths, _ := filepath.Glob(filepath.Join(a.dir, s.name, who.name+".*.json"))
	return paths
}

func (a archive) has(s study, who contender, seed int) bool {
	_, err := os.Stat(a.path(s, who.name, seed))
	return err == nil
}

func (a archive) clear(s study) (err error) {
	for _, who := range s.contenders {
		for _, path := range a.files(s, who) {
			err = errors.Join(err, os.Remove(path))
		}
	}

	return err
}

// save leaves out the servers' INFO and logs, which are a hundred times the rest.
func (a archive) save(s study, who contender, r *result) error {
	if err := published.MaySave(a.dir); err != nil { // the tree may have changed meanwhile
		return err
	}

	for _, p := range r.Periods {
		p.Servers = nil
	}
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}

	path := a.path(s, who.name, int(r.Setting.Seed))
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}

	return os.WriteFile(path, append(text, '\n'), 0o644)
}

func (a archive) load(s study) (outcome, error) {
	o := outcome{study: s, runs: map[string][]*result{}}
	for _, who := range s.contenders {
		for _, path := range a.files(s, who) {
			r, err := readResult(path)
			if err != nil {
				return o, err
			}
			o.runs[who.name] = append(o.runs[who.name], r)
		}
	}

	return o, nil
}
