package main

import (
	"debug/buildinfo"
	"fmt"
	"os/exec"
	"runtime/debug"
	"slices"
	"strings"
)

// commits names the code that a study has measured.
func (o outcome) commits() string {
	var all []string
	for _, runs := range o.runs {
		for _, r := range runs {
			all = append(all, r.Commit)
		}
	}
	slices.Sort(all)

	return strings.Join(slices.Compact(all), ", ")
}

// builtFrom returns the commit of an executable. A clean tree alone proves nothing, since the executable may be older.
func builtFrom(binary string) (string, error) {
	path, err := exec.LookPath(binary)
	if err != nil {
		return "", err
	}
	info, err := buildinfo.ReadFile(path)
	if err != nil {
		return "", err
	}

	commit := cleanCommit(info.Settings)
	if commit == "" {
		return "", fmt.Errorf("%s names no commit, or has changes; build it with -buildvcs=true in an unchanged clone, and give it as RINGCACHE=PATH", binary)
	}

	return commit, nil
}

func cleanCommit(settings []debug.BuildSetting) (commit string) {
	for _, s := range settings {
		if s.Key == "vcs.modified" && s.Value == "true" {
			return ""
		}
		if s.Key == "vcs.revision" {
			commit = fmt.Sprintf("%.8s", s.Value)
		}
	}

	return commit
}
