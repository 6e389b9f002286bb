package selfcheck

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
)

// Host returns a name that all processes of this machine share, and the machine's memory in bytes.
// Containers have host names of their own, so Linux's boot ID comes first. The name is "" if there is neither.
func Host(root fs.FS) (name string, memory int64) {
	name = Content(root, "proc/sys/kernel/random", "boot_id")
	if name == "" {
		name, _ = os.Hostname() // "" after an error
	}
	if name == "" {
		return "", 0
	}

	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(name))), systemMemory()
}

// UnderSystemd reports whether this process is a service of the system's systemd. The variable
// alone would not tell, because the shells of a desktop inherit one.
func UnderSystemd() bool { return os.Getenv("INVOCATION_ID") != "" && os.Getppid() == 1 }
