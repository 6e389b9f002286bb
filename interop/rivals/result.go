package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/lab/drill"
)

type runID struct {
	Fill    string `json:"fill"`
	Event   string `json:"event"`
	Product string `json:"product"`
}

func (id runID) String() string { return id.Fill + "/" + id.Event + "/" + id.Product }

func (id runID) file(dir string) string {
	return filepath.Join(dir, strings.ReplaceAll(id.String(), "/", "-")+".json")
}

// result is all that one run has seen. Times are seconds since its steady load began.
type result struct {
	runID
	Replicas int           `json:"replicas"`
	Before   int           `json:"before"` // when the watch begins
	Lag      float64       `json:"lag"`    // by how much a request was sent late at most
	Events   []drill.Event `json:"events"`
	Move     *moveResult   `json:"move,omitempty"`

	Compressed bool `json:"compressed,omitempty"`
	Retrained  bool `json:"retrained,omitempty"`

	Counts   map[counter][]int    `json:"counts"` // see tally
	Examples map[counter][]string `json:"examples"`

	ServersBefore []drill.Server `json:"servers_before"`
	ServersAfter  []drill.Server `json:"servers_after"`
}

func (r *result) save(dir string) error {
	data, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return os.WriteFile(r.file(dir), data, 0o644)
}

func loadResult(dir string, id runID) (*result, error) {
	data, err := os.ReadFile(id.file(dir))
	if err != nil {
		return nil, err
	}

	r := &result{}
	if err := json.Unmarshal(data, r); err != nil {
		return nil, fmt.Errorf("%s: %w", id.file(dir), err)
	}
	for c, counts := range r.Counts {
		if r.Before < 1 || len(counts) < r.Before+2 {
			return nil, fmt.Errorf("%s: the counts of %s do not cover the event; repeat the run", id.file(dir), c)
		}
	}
	return r, nil
}

// total counts from the event on, including the audit.
func (r *result) total(c counter) int {
	if r.Counts[c] == nil {
		return 0
	}
	return sum(r.Counts[c][r.Before:])
}

// watched returns the counts for each second of the watch. It is never empty.
func (r *result) watched(c counter) []int {
	counts := r.Counts[c]
	if counts == nil {
		return []int{0}
	}
	return counts[r.Before : len(counts)-1]
}

// rates returns the mean per second for every span of so many seconds in the watch.
func (r *result) rates(c counter, seconds int) (rates []float64) {
	counts := r.watched(c)
	seconds = min(seconds, len(counts))
	for end := seconds; end <= len(counts); end++ {
		rates = append(rates, mean(counts[end-seconds:end]))
	}
	return rates
}

func (r *result) worst(c counter, seconds int) float64 { return slices.Max(r.rates(c, seconds)) }

// worstMinuteOver compares each minute's loads with those that the same requests caused in peace.
func (r *result) worstMinuteOver(peace *result) (worst float64) {
	own := r.rates(loads, 60)
	usual := peace.rates(loads, 60)
	for i := range min(len(own), len(usual)) {
		if own[i] > 0 {
			worst = max(worst, own[i]/usual[i])
		}
	}
	return worst
}

// infoSum adds up a field of INFO.
func infoSum(servers []drill.Server, field string) (total int64) {
	for _, server := range servers {
		value, _ := strconv.ParseInt(server.Info[field], 10, 64) // a server without it adds nothing
		total += value
	}
	return total
}

func sum(counts []int) (total int) {
	for _, count := range counts {
		total += count
	}
	return total
}

func mean(counts []int) float64 { return float64(sum(counts)) / float64(len(counts)) }
