package introspect

import (
	"bytes"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

const errNoDebug = "ERR DEBUG command not allowed. If the enable-debug-command option is set to \"local\", you can run it from a local connection, " +
	"otherwise you need to set this option in the configuration file, and then restart the server."

// maxSleep bounds DEBUG SLEEP.
const maxSleep = time.Minute

var debugHelp = []string{
	"DEBUG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
	"PROTOCOL <type>", "    Reply with a test value of the specified type. <type> can be: string,",
	"    integer, double, null, array, set, map, verbatim, true, false.",
	"SLEEP <seconds>", "    Hold up this connection for <seconds>. Decimals allowed, a minute at most.",
	"HELP", "    Print this help.",
}

// debug answers the harmless subcommands of DEBUG.
func (s *Service) debug(c service.Caller, args [][]byte, w *resp.Writer) {
	tcp, ok := c.RemoteAddr().(*net.TCPAddr)
	remote := ok && !tcp.IP.IsLoopback()
	if who := s.o.Diagnostics.DebugCommand; who == "no" || who == "local" && remote {
		w.Error(errNoDebug)
		return
	}
	switch sub := strings.ToLower(string(args[1])); {
	case sub == "help" && len(args) == 2:
		help(w, debugHelp)
	case sub == "sleep" && len(args) == 3:
		seconds, _ := strconv.ParseFloat(string(args[2]), 64) // Redis takes anything else for 0
		if d := min(seconds, maxSleep.Seconds()); d > 0 {
			select {
			case <-time.After(time.Duration(d * float64(time.Second))):
			case <-s.o.Done:
			}
		}
		w.Simple("OK")
	case sub == "protocol" && len(args) == 3:
		debugProtocol(args[2], w)
	default:
		w.Error(fmt.Sprintf("ERR unknown subcommand or wrong number of arguments for '%.128s'. Try DEBUG HELP.", args[1]))
	}
}

// debugProtocol replies with a value of a type of RESP, the values of Redis.
func debugProtocol(kind []byte, w *resp.Writer) {
	switch string(bytes.ToLower(kind)) {
	case "string":
		w.BulkString("Hello World")
	case "integer":
		w.Int(12345)
	case "double":
		w.Double(3.141)
	case "null":
		w.Null()
	case "array":
		w.Array(3)
		for i := range int64(3) {
			w.Int(i)
		}
	case "set":
		w.Set(3)
		for i := range int64(3) {
			w.Int(i)
		}
	case "map":
		w.Map(3)
		for i := range int64(3) {
			w.Int(i)
			w.Bool(i == 1)
		}
	case "verbatim":
		w.Verbatim("txt", "This is a verbatim\nstring")
	case "true", "false":
		w.Bool(len(kind) == 4)
	default:
		w.Error("ERR Wrong protocol type name. Please use one of the following: string|integer|double|null|array|set|map|attrib|push|verbatim|true|false")
	}
}
