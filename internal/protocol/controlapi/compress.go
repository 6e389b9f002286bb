package controlapi

// The values of RING COMPRESSION. Keys are spelled as in rules.

// MaxCompressRules bounds the rules that commands set, and also those of the configuration.
const MaxCompressRules = 32

// Compression is what the rules of compression save, and which others would be worth having.
type Compression struct {
	Rules      []CompressRule   `json:"rules"`
	SavedBytes int64            `json:"saved_bytes"` // by these rules
	Members    int              `json:"members"`     // that have answered
	Full       bool             `json:"full"`        // one of them is full enough to compress
	Advice     []CompressAdvice `json:"advice"`      // only if Full
	Silent     []string         `json:"silent"`      // addresses of the other members
}

// CompressRemoved is the origin of a removed rule while some of its entries are still compressed.
const CompressRemoved = "removed"

// CompressRule is a rule and its compressed entries, including their copies.
type CompressRule struct {
	Keys    string `json:"keys"`
	Origin  string `json:"origin"`
	User    string `json:"user"`
	Members int    `json:"members"` // that follow it
	Hidden  bool   `json:"hidden"`  // the user may not read all of its keys, so the figures below are 0

	Dictionaries  int   `json:"dictionaries"`
	Entries       int64 `json:"entries"`
	OriginalBytes int64 `json:"original_bytes"` // of the values
	StoredBytes   int64 `json:"stored_bytes"`
}

// CompressAdvice is a rule that a full member has tried on its entries.
type CompressAdvice struct {
	Keys   string  `json:"keys"`
	Share  float64 `json:"share"` // of the used memory, which these keys take
	Gain   float64 `json:"gain"`  // so many times as many of them would fit there
	ReadNS int64   `json:"read_ns"`
}

// CompressTrial is an estimate of what a rule would do to the entries that can be compressed.
type CompressTrial struct {
	Keys       string   `json:"keys"`
	Entries    int64    `json:"entries"`
	Sampled    int64    `json:"sampled"`    // 0: they are too few to tell
	MemoryNow  int64    `json:"memory_now"` // with keys and headers
	MemoryThen int64    `json:"memory_then"`
	ReadNS     int64    `json:"read_ns"`  // to decompress one
	WriteNS    int64    `json:"write_ns"` // to compress one
	Silent     []string `json:"silent"`

	// Collections says that some entries are hashes or the like, where a read of one element takes ReadNS too.
	Collections bool `json:"collections"`
}

// Gain returns how many times as many entries would fit.
func (t CompressTrial) Gain() float64 { return float64(t.MemoryNow) / float64(max(t.MemoryThen, 1)) }

// Worthwhile reports whether the gain is worth the cost of the reads.
func (t CompressTrial) Worthwhile() bool { return t.Gain() >= 1.2 }
