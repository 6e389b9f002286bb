package replycode

// A proxy orders its commands, and filters the pages of SCAN, by the slots of their keys. So it has to know that an
// unsharded cluster stores all keys in slot 0. It says so by CLIENT CAPA with CapaUnsharded, and by ending SCAN with
// ScanUnsharded in place of WITHSLOTS. Such a cluster answers other proxies with Mismatch and NeedsUnsharded.
const (
	CapaUnsharded  = "unsharded"
	ScanUnsharded  = "WITHSLOT0"
	NeedsUnsharded = "this cluster has placement unsharded, and the proxy does not know that; upgrade the proxy to 0.3.0 or later, and allow INFO for its user"
)
