package controlapi

// KeyInfo describes a key without its value.
type KeyInfo struct {
	Key      string `json:"key"`
	Cut      bool   `json:"cut"` // Key is only the beginning of a long key
	DB       int    `json:"db"`
	Type     string `json:"type"`     // as TYPE says it; "none" if the key is absent
	Length   int    `json:"length"`   // bytes of a string, elements of a collection
	Bytes    int64  `json:"bytes"`    // that count against max-memory
	Deadline int64  `json:"deadline"` // Unix ms; 0: none
	Slot     int    `json:"slot"`
	Owner    string `json:"owner"` // address
}

// KeyPage is the reply to BROWSE KEYS. A page may be empty and yet not the last.
type KeyPage struct {
	Keys   []KeyInfo `json:"keys"`   // in the order of their slots
	Cursor int64     `json:"cursor"` // of the next page; 0: there is none
	Silent []string  `json:"silent"` // members that did not answer
}

// Usage is what some keys take.
type Usage struct {
	Keys    int64 `json:"keys"`
	Bytes   int64 `json:"bytes"`
	Lasting int64 `json:"lasting"` // keys without a TTL
}

// PrefixUsage is what the keys with one prefix take.
type PrefixUsage struct {
	Prefix string `json:"prefix"`
	Usage  Usage  `json:"usage"`
}

// Prefixes is the reply to BROWSE PREFIXES.
type Prefixes struct {
	Total     Usage         `json:"total"`     // of all keys with the prefix that was asked for
	Prefixes  []PrefixUsage `json:"prefixes"`  // those one part longer that take most memory, the greatest first
	Databases []int         `json:"databases"` // in which keys were seen, whichever was asked for
	Estimated bool          `json:"estimated"` // from a sample, or without keys that are moving
	Silent    []string      `json:"silent"`
}

// Element is a field of a hash, a member of a set or sorted set, or an item of a list.
type Element struct {
	Name  string `json:"name"`
	Value string `json:"value"` // of a field; the score of a member
}

// Peek is the reply to PEEK.
type Peek struct {
	Info KeyInfo `json:"info"`
	// Readable says that the caller may run the command that reads this type. If not, the
	// remaining fields are empty.
	Readable bool      `json:"readable"`
	Value    string    `json:"value"`    // the beginning of a string
	Elements []Element `json:"elements"` // the first of a collection
	Partial  bool      `json:"partial"`  // there is more than is shown
}
