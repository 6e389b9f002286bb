package controlapi

// Commands is the reply to RING INSPECT COMMANDS. Each member counts from its start or its last CONFIG RESETSTAT.
type Commands struct {
	AtMS     int64          `json:"at_ms"`
	View     string         `json:"view"`     // two replies give a rate only if this and Silent are the same
	Commands []CommandStats `json:"commands"` // the most time first
	Silent   []string       `json:"silent"`   // members that did not answer
}

// CommandStats are the figures of one command.
type CommandStats struct {
	Name     string `json:"name"` // such as "get" or "config|set"
	Calls    int64  `json:"calls"`
	Failed   int64  `json:"failed"`   // calls that were answered with an error
	Rejected int64  `json:"rejected"` // not executed, and not counted in Calls
	TotalUs  int64  `json:"total_us"`
	P99Us    int64  `json:"p99_us"` // of the member where it is highest
}
