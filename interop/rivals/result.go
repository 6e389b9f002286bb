package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/ringcache/ringcache/internal/lab/drill"
	"github.com/ringcache/ringcache/internal/lab/workload"
	"github.com/ringcache/ringcache/internal/testkit/machines"
)

// result is what one cluster has lived through. Tables and pictures are made from results alone.
type result struct {
	Setting setting   `json:"setting"`
	Product string    `json:"product"`
	Version string    `json:"version"`
	Commit  string    `json:"commit,omitempty"` // of the tree in which it was measured; in a study, of ring-cache's executable
	Began   time.Time `json:"began"`
	Start   started   `json:"start"`
	Remarks []string  `json:"remarks,omitempty"`
	Periods []*period `json:"periods"`

	// Losses are those of the whole run, also while the memory was filled and warmed.
	Losses map[counter]int `json:"all_losses,omitzero"`
}

// period is the fill, a peace, or an event with its watch.
type period struct {
	Name     string        `json:"name"`
	Seconds  float64       `json:"seconds"`
	Took     float64       `json:"seconds_until_settled"`
	Steps    []drill.Event `json:"steps,omitempty"`
	Machines int           `json:"machines"` // at the end

	counted
	BeforeWatch map[counter]int `json:"counts_before_watch,omitempty"`
	P99         time.Duration   `json:"p99_ns"`
	Longest     time.Duration   `json:"longest_ns"`
	Lag         time.Duration   `json:"sent_late_ns"`
	Confirmed   int             `json:"confirmed_logins_and_locks"`    // at the start
	Promised    int             `json:"logins_within_quota,omitempty"` // confirmed ones, at the end
	ClassUse    float64         `json:"percent_of_quota,omitempty"`    // on the fullest node, at the end
	Sampled     int             `json:"sampled_rows"`
	Kept        int             `json:"kept_rows"`
	KeysBefore  int             `json:"keys_before"`
	Keys        int             `json:"keys"`
	Deaths      int             `json:"verdicts_of_death,omitempty"`
	ProxyCPU    time.Duration   `json:"proxy_cpu_ns,omitempty"`
	Overload    *overloaded     `json:"overload,omitempty"`
	Pools       []pooled        `json:"pools,omitempty"`

	cost
	Servers []machines.Server `json:"servers,omitempty"` // at the end
}

// requests leaves out those that failed, or a cluster would look cheaper the less it answers.
func (p *period) requests() float64 {
	answered := p.Counts[served] + p.Counts[batchWrites] - p.Counts[failedRequests]
	for _, pool := range p.Pools {
		answered += pool.Counts[served] - pool.Counts[failedRequests] - pool.Counts[turnedAway]
	}

	return float64(max(1, answered))
}

func (p *period) microsEach() float64 { return float64(p.CPU.Microseconds()) / p.requests() }

func (p *period) bytesEach() float64 { return float64(p.PeerBytes) / p.requests() }

// worstLoads is the loads a second in the worst ten seconds.
func (p *period) worstLoads() float64 {
	const window = 10

	worst := 0
	sum := 0
	for second, count := range p.Loads {
		sum += count
		if second >= window {
			sum -= p.Loads[second-window]
		}
		worst = max(worst, sum)
	}

	return float64(worst) / min(window, p.Seconds)
}

// folder is where the results of a setting lie, so that products which ran apart find each other.
func (s setting) folder(dir string) string {
	text, _ := json.Marshal(s) // it holds only texts and checked numbers
	return filepath.Join(dir, fmt.Sprintf("seed-%d-%08x", s.Seed, uint32(workload.Hash(string(text)))))
}

func (r *result) save(folder string) error {
	text, err := json.MarshalIndent(r, "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(folder, r.Product+".json"), text, 0o644)
}

func loadResults(folder string) (results comparison, err error) {
	for _, product := range products {
		r, err := readResult(filepath.Join(folder, product+".json"))
		if os.IsNotExist(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		results = append(results, r)
	}

	return results, nil
}

func readResult(path string) (*result, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}

	r := new(result)
	if err := json.Unmarshal(text, r); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}

	return r, nil
}

// servedKeys leaves out replicas.
func servedKeys(servers []machines.Server) (all int) {
	for _, s := range servers {
		var keys int
		if _, err := fmt.Sscanf(s.Info["db0"], "keys=%d", &keys); err == nil && s.Info["role"] == "master" {
			all += keys
		}
	}

	return all
}
