package stats

// Compress describes the entries that a node stores compressed, including its copies of other nodes' entries.
type Compress struct {
	Rules         int
	Entries       int64
	OriginalBytes int64 // of their values
	StoredBytes   int64

	Dictionaries    int
	DictionaryBytes int64  // taken from the memory limit
	Trained         uint64 // dictionaries that were put to use
	Rejected        uint64 // trainings that gained too little
	Damaged         uint64 // entries that were dropped because they could not be decompressed
}
