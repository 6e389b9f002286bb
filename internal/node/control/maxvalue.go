package control

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/ringcache/ringcache/internal/cluster/lww"
	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
)

// A value must fit every node that its slot can move to, so an operator sets max-value for all
// members at once. The order is a record of a shared map, which reaches later members too.
const (
	limitsFormat = 1
	limitsFile   = "limits.json"
	maxValueName = "max-value"
)

// ValueLimit is how the node applies max-value.
type ValueLimit struct {
	Configured int
	// Most returns the greatest max-value that the node's other settings allow, and which one decides.
	Most  func() (bytes int, bound string)
	Apply func(bytes int)
}

type limitRecord struct {
	Name  string `json:"name"`
	Stamp uint64 `json:"stamp"`
	Bytes int    `json:"bytes"` // 0: as each node is configured
	// Replaces is what the members had in their configurations. A node that is given another value
	// later follows that, since it is the more recent wish.
	Replaces []int `json:"replaces"`
}

func limitSchema() lww.Schema[limitRecord] {
	return lww.Schema[limitRecord]{
		Name: "limits", Command: "RC.LIMITS", File: limitsFile, Rare: true,
		Stamp: func(r limitRecord) uint64 { return r.Stamp },
		Merge: func(a, b []limitRecord) []limitRecord {
			return lww.Latest(a, b, func(r limitRecord) string { return r.Name }, func(x, y limitRecord) int {
				return cmp.Or(cmp.Compare(x.Name, y.Name), cmp.Compare(y.Stamp, x.Stamp), y.Bytes-x.Bytes, slices.Compare(x.Replaces, y.Replaces))
			})
		},
		Codec: lww.JSON(limitsFormat, "limits", func(r limitRecord) error {
			if r.Name != maxValueName || r.Bytes == 0 {
				return nil
			}
			return checkMaxValue(r.Bytes)
		}),
	}
}

func checkMaxValue(bytes int) error {
	if bytes < setting.LeastMaxValue || bytes > setting.GreatestMaxValue {
		return fmt.Errorf("max-value of %d bytes is out of range; choose %s to %s", bytes,
			setting.FormatSize(setting.LeastMaxValue), setting.FormatSize(setting.GreatestMaxValue))
	}
	return nil
}

func maxValueOf(records []limitRecord, configured int) int {
	for _, r := range records {
		if r.Name == maxValueName && slices.Contains(r.Replaces, configured) {
			return cmp.Or(r.Bytes, configured)
		}
	}
	return configured
}

// SavedMaxValue returns the max-value with which a node starts. The engine needs it before it opens
// a warm file, or it would drop the larger values.
func SavedMaxValue(dataDir string, configured int) int {
	text, _ := os.ReadFile(fileIn(dataDir, limitsFile)) // the shared map reports a fault
	records, _ := limitSchema().Codec.Decode(text)
	return maxValueOf(records, configured)
}

type limitMap struct {
	*lww.Map[limitRecord]
	applying sync.Mutex // lest an older value is applied last
}

// valueRoom is a member's answer about maxValueTopic.
type valueRoom struct {
	Addr       string `json:"addr"`
	Configured int    `json:"configured"`
	Most       int    `json:"most"`
	Bound      string `json:"bound"`
}

func (s *Service) openLimits() {
	s.limits.Map = lww.Open(s.o.Shared, limitSchema(), s.applyMaxValue)
}

func (s *Service) ownValueRoom() valueRoom {
	self := s.node.State().Self
	most, bound := s.o.MaxValue.Most()
	return valueRoom{self.Addr(), s.o.MaxValue.Configured, most, bound}
}

func (s *Service) applyMaxValue() {
	s.limits.applying.Lock()
	defer s.limits.applying.Unlock()
	if bytes := maxValueOf(s.limits.Records(), s.o.MaxValue.Configured); bytes != s.o.Engine.MaxValue() {
		s.o.MaxValue.Apply(bytes)
		s.o.Logger.Info("max-value was changed", "bytes", bytes)
	}
}

// maxValue answers MAXVALUE [size | DEFAULT] with the limit in bytes.
func (s *Service) maxValue(user string, args []string) (any, error) {
	if len(args) > 1 {
		return nil, errSyntax
	}
	if len(args) == 1 {
		bytes, err := parseMaxValue(args[0])
		if err == nil {
			err = s.SetMaxValue(bytes)
		}
		if err != nil {
			return nil, err
		}
		s.Record(event.New(event.Configured, maxValueName, strings.ToLower(args[0])).By(user))
	}
	return int64(s.o.Engine.MaxValue()), nil
}

func parseMaxValue(text string) (int, error) {
	if strings.EqualFold(text, "DEFAULT") {
		return 0, nil
	}
	bytes, err := setting.ParseSize(text)
	if err != nil {
		return 0, fmt.Errorf("max-value: %w", err)
	}
	limit := int(min(bytes, 1<<31-1))
	return limit, checkMaxValue(limit)
}

// SetMaxValue sets max-value on all members; 0 returns each to its configuration. It changes nothing
// unless all can follow.
func (s *Service) SetMaxValue(bytes int) error {
	rooms, silent := maxValueTopic.Gather(s.o.Members, peer.None{})
	if len(silent) > 0 && bytes != 0 {
		return replyError(replycode.Unavailable + " max-value was not changed: no answer from " + strings.Join(silent, ", ") +
			"; all members must be reachable, and run a release that can change it")
	}
	var configured []int
	for _, r := range rooms {
		if bytes > max(r.Most, r.Configured) {
			return fmt.Errorf("max-value of %s is too large for %s, where it can be %s (%s); raise that first",
				setting.FormatSize(int64(bytes)), r.Addr, setting.FormatSize(int64(r.Most)), r.Bound)
		}
		configured = append(configured, r.Configured)
	}
	slices.Sort(configured)
	s.limits.Write(func(_ []limitRecord, stamp uint64) []limitRecord {
		return []limitRecord{{maxValueName, stamp, bytes, slices.Compact(configured)}}
	})
	s.applyMaxValue()
	s.limits.Sync()
	return nil
}
