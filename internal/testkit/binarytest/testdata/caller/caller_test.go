package caller

import (
	"os"
	"testing"

	"github.com/ringcache/ringcache/internal/testkit/binarytest"
)

func callAs(name string) {
	if os.Getenv("NOCACHE_CALLER") == name {
		binarytest.NoCache()
	}
}

func TestMain(m *testing.M) {
	callAs("TestMain")
	m.Run()
}

func Test(*testing.T) { callAs("Test") }
