package controlapi

import (
	"fmt"
	"time"
)

// Until spells the end of an outage. It may be tomorrow, and its readers in any zone.
func (o Outage) Until() string {
	return time.UnixMilli(o.UntilMS).UTC().Format("2006-01-02 15:04:05 UTC")
}

// NoteOutages tells of declared outages. It names no keys, since not every reader of a status may know them.
func (s *Status) NoteOutages(outages []Outage) {
	for _, o := range outages {
		s.Notes = append(s.Notes, fmt.Sprintf("database outage until %s, declared by %s; `ringcache protect` says what is served", o.Until(), o.User))
	}
}
