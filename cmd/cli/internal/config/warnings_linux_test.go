package config

import (
	"fmt"
	"io"
	"os"
	"testing"

	"github.com/ringcache/ringcache"
)

// --aclfile <(command) names a pipe. If a check emptied it, the node would start without users.
func TestPipedACLFileLeftTheNodeOpen(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	const users = "user default on >secret ~* +@all"
	fmt.Fprint(w, users)
	w.Close()
	admitsAnybody(&ringcache.Options{ACLFile: fmt.Sprint("/dev/fd/", r.Fd())})
	if left, err := io.ReadAll(r); string(left) != users {
		t.Errorf("the node would read %q (%v)", left, err)
	}
}
