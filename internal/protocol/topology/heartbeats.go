package topology

import "time"

// An owner's heartbeats tell its replicas how current they are. So a client that limits their age has to know the pace.

const (
	// beatsPerSecond is a node's budget. With more receivers, each gets a heartbeat only every few seconds.
	beatsPerSecond = 8
	// MaxBeatPause bounds that: after ten seconds, a receiver takes its stream for abandoned.
	MaxBeatPause = 5 * time.Second
)

// BeatPause is the time between two heartbeats of a node that sends replicas to so many others.
func BeatPause(receivers int) time.Duration {
	seconds := (receivers + beatsPerSecond - 1) / beatsPerSecond

	return min(time.Duration(seconds)*time.Second, MaxBeatPause)
}
