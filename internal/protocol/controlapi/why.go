package controlapi

// The causes in a Why.
const (
	WhyPresent      = "present"
	WhyWithheld     = "withheld"      // it is in a warm file that is not verified
	WhyNeverWritten = "never_written" // since Why.Since, when the cluster started
	WhyExpired      = "expired"       // At is the deadline
	WhyEvicted      = "evicted"
	WhyDeleted      = "deleted" // by a client
	WhyFlushed      = "flushed"
	WhyRefused      = "refused" // its last write was; Reason is too_large or no_memory
	WhyLost         = "lost"    // its slot's owner went without handing it over
	WhyDropped      = "dropped" // Reason is one of the reasons of dropped entries in INFO
	WhyUnknown      = "unknown" // never written, or gone before Why.Since
)

// How sure a Why is.
const (
	SureCertain  = "certain"  // the key was seen, or the records are complete
	SureLikely   = "likely"   // a record names the key, but a later one may be missing
	SurePossible = "possible" // no record names the key; it may never have been written
)

// Why is the reply to RING WHY: what became of a key.
type Why struct {
	Slot   int    `json:"slot"`
	Owner  string `json:"owner"` // address
	Cause  string `json:"cause"`
	Reason string `json:"reason"` // refines some causes; docs/reference/command-line.md lists them
	Sure   string `json:"sure"`
	At     int64  `json:"at"`    // when it happened, to the second; 0: not known
	Node   string `json:"node"`  // address of the node where; "" if that is not known
	Since  int64  `json:"since"` // how far back the records for this key reach

	Size     int    `json:"size"`     // bytes of a present value
	Deadline int64  `json:"deadline"` // of a present key; 0: none
	Type     string `json:"type"`     // of a present collection, as TYPE names it; "" for a string

	Silent []string `json:"silent"` // members that did not answer
	Text   string   `json:"text"`   // the cause as an English sentence
	Advice string   `json:"advice"` // what to do, in English; may be empty

	States    []SlotState `json:"states"`    // of the members that hold anything of the slot, and say so
	Elsewhere []WhyIn     `json:"elsewhere"` // only for a key that is not present
}

// WhyIn is what became of a key of the same name in another database.
type WhyIn struct {
	DB    int    `json:"db"`
	Cause string `json:"cause"`
	Text  string `json:"text"`
}

// SlotState says what one member holds of a slot.
type SlotState struct {
	Node  string `json:"node"`  // address
	State string `json:"state"` // docs/reference/command-line.md lists them
}
