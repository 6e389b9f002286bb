package server

// Errands is a Handler with short work that follows commands within a millisecond, such as sending their
// changes to other nodes. Under a light load, waking a goroutine for that costs more than the commands
// and the work together. So a loop that serves all connections by itself runs it between two waits.
//
// Neither method may block. Each listener may have a loop that calls them.
type Errands interface {
	// Attend precedes commands, and promises a call of RunErrands.
	Attend()
	// RunErrands follows them. With mayPutOff, it can return true to be called again within a millisecond.
	// It calls reply before it does any work, so that no client waits for that.
	RunErrands(mayPutOff bool, reply func()) (again bool)
}
