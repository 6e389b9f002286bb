package control

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// weightFile keeps a weight that was set at run time in the data directory.
const weightFile = "weight.json"

// savedWeight is a weight that was set at run time.
type savedWeight struct {
	Weight float64 `json:"weight"`
	// Configured is what the configuration said then. Where it says something else
	// now, somebody has changed it since, and that is the later word.
	Configured float64 `json:"configured"`
}

// Weight knows where a node's weight comes from, and keeps one that was set at run time
// for the next process.
type Weight struct {
	path       string // "" without a data directory
	configured float64
	log        *slog.Logger
	wanted     atomic.Value // float64
	from       atomic.Value // controlapi.WeightConfigured, WeightSet or WeightKept
}

// OpenWeight also returns the weight to start with: the one that was set at run time if
// the configuration is still the same, otherwise the configured one.
func OpenWeight(dataDir string, configured float64, log *slog.Logger) (*Weight, float64) {
	w := &Weight{path: fileIn(dataDir, weightFile), configured: ring.RoundWeight(configured), log: log}
	w.from.Store(controlapi.WeightConfigured)
	w.wanted.Store(w.configured)
	var saved savedWeight
	text, err := os.ReadFile(w.path)
	if err == nil {
		err = json.Unmarshal(text, &saved)
	}
	weight, then := ring.RoundWeight(saved.Weight), ring.RoundWeight(saved.Configured)
	switch {
	case w.path == "" || errors.Is(err, fs.ErrNotExist):
	case err != nil:
		log.Warn("cannot read the weight that was set at run time; using the configured one", "file", w.path, "weight", w.configured, "error", err)
	case then != w.configured:
		log.Info(fmt.Sprintf("the weight %g that was set at run time no longer applies: the configuration has changed from %g to %g",
			weight, then, w.configured), "file", w.path)
		w.Keep(w.configured)
	default:
		log.Info(fmt.Sprintf("using the weight %g that was set at run time; the configuration says %g", weight, w.configured), "file", w.path)
		w.from.Store(controlapi.WeightKept)
		w.wanted.Store(weight)
		return w, weight
	}
	return w, w.configured
}

// Keep saves the weight for the next process. The configured weight needs no file.
func (w *Weight) Keep(weight float64) {
	var err error
	from := controlapi.WeightSet
	switch {
	case weight == w.configured:
		from = controlapi.WeightConfigured
		if err = os.Remove(w.path); w.path == "" || errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
	case w.path != "":
		if err = writeJSON(w.path, savedWeight{weight, w.configured}); err == nil {
			from = controlapi.WeightKept
		}
	}
	w.from.Store(from)
	w.wanted.Store(weight)
	if err != nil {
		w.log.Warn("cannot save the weight; it may change at a restart", "weight", weight, "file", w.path, "error", err)
	}
}

// Wanted returns the weight that was configured or set last, which the node may not have at the moment.
func (w *Weight) Wanted() float64 { return w.wanted.Load().(float64) }

func (w *Weight) origin() string { return w.from.Load().(string) }

// setWeight does this node's part of WEIGHT.
func (s *Service) setWeight(user, text string) error {
	weight, err := controlapi.ParseWeight(text)
	if err == nil {
		err = s.node.SetWeight(weight)
	}
	if err == nil {
		s.Record(event.New(event.WeightOrdered, weight).By(user))
		s.o.Logger.Info("weight set by a client", "weight", weight)
	}
	return err
}

// CheckWeight warns if this node has too little memory for its share.
func (s *Service) CheckWeight() {
	nodes := s.Nodes()
	if i := slices.IndexFunc(nodes, func(e controlapi.Node) bool { return e.Self }); (i >= 0) && (nodes[i].Role == "") {
		if note := controlapi.MemoryNote(&nodes[i], nodes); note != "" {
			e := event.New(event.WeightTooHigh, nodes[i].Addr, nodes[i].Weight)
			e.Text = note // with the advice
			s.warn(e)
		}
	}
}
