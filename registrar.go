package ringcache

import "context"

// Registrar is a Discovery that can list this node for others. A node that is opened
// with one is listed from before it looks for seeds until it drains or is closed.
type Registrar interface {
	Discovery
	// Register lists addr (host:port) until ctx is done, then takes it back within
	// a few seconds and returns nil. It returns early with an error when the entry
	// is lost or cannot be made; it is called again after a pause. A node serves
	// without it: an error is logged and nothing else.
	Register(ctx context.Context, addr string) error
}
