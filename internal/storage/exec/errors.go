package exec

import (
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// The error texts of Redis, word by word: clients match them.
const (
	errSyntax         = "ERR syntax error"
	errNotInteger     = "ERR value is not an integer or out of range"
	errNotFloat       = "ERR value is not a valid float"
	errOverflow       = "ERR increment or decrement would overflow"
	errDecrOverflow   = "ERR decrement would overflow"
	errNaN            = "ERR increment would produce NaN or Infinity"
	errNoSuchKey      = "ERR no such key"
	errSameObject     = "ERR source and destination objects are the same"
	errOffset         = "ERR offset is out of range"
	errStringTooLong  = "ERR string exceeds maximum allowed size (proto-max-bulk-len)"
	errNoMemory       = "OOM command not allowed when used memory > 'maxmemory'."
	errInvalidCursor  = "ERR invalid cursor"
	errExpireNX       = "ERR NX and XX, GT or LT options at the same time are not compatible"
	errExpireGTLT     = "ERR GT and LT options at the same time are not compatible"
	errDBIndex        = "ERR DB index is out of range"
	errIntRange       = "ERR value is out of range, value must between -2147483648 and 2147483647"
	errFreqNotTracked = "ERR An LFU maxmemory policy is not selected, access frequency not tracked. " +
		"Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust."
	errBitOffset      = "ERR bit offset is not an integer or out of range"
	errBitValue       = "ERR bit is not an integer or out of range"
	errBitArgument    = "ERR The bit argument must be 1 or 0."
	errBitOpNot       = "ERR BITOP NOT must be called with a single source key."
	errBitFieldType   = "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is."
	errBitOverflow    = "ERR Invalid OVERFLOW type specified"
	errBitFieldRO     = "ERR BITFIELD_RO only supports the GET subcommand"
	errLCSBoth        = "ERR If you want both the length and indexes, please just use IDX."
	errLCSType        = "ERR The specified keys must contain string values"
	errCompareType    = "ERR Key should be of string type if conditions are specified"
	errDigest         = "ERR must be exactly 16 hexadecimal characters"
	errCondition      = "ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE"
	errNumKeys        = "ERR invalid numkeys value"
	errPairs          = "ERR wrong number of key-value pairs"
	errIdleNotTracked = "ERR An LFU maxmemory policy is selected, idle time not tracked. " +
		"Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust."
)

// protoMaxBulkLen is Redis's default limit of one string. Values end earlier,
// at the engine's limit, but beyond this one the text is Redis's.
const protoMaxBulkLen = 512 << 20

// maxEcho bounds how much of an argument an error text repeats.
const maxEcho = 128

func echo(b []byte) string { return string(b[:min(len(b), maxEcho)]) }

// TooLong replaces the reply since mark by an error if it is above the limit of
// the session.
func TooLong(w *resp.Writer, mark int) bool {
	if !w.Over(mark) {
		return false
	}
	aboveLimit(w, mark)
	return true
}

func aboveLimit(w *resp.Writer, mark int) {
	w.Buf = w.Buf[:mark]
	w.Error(replycode.TooLarge + " the reply is above " + strconv.Itoa(w.Limit) +
		" bytes, the output limit of a session; ask for fewer keys at once, or raise output-limit")
}

// WrongArity writes Redis's answer to a wrong number of arguments; name is the
// full name as in "object|encoding".
func WrongArity(w *resp.Writer, name string) {
	w.Error("ERR wrong number of arguments for '" + name + "' command")
}

// UnknownSubcommand writes Redis's answer to an unknown subcommand.
func UnknownSubcommand(w *resp.Writer, container *command.Command, sub []byte) {
	w.Error("ERR unknown subcommand '" + echo(sub) + "'. Try " + strings.ToUpper(container.Name) + " HELP.")
}

// tooLarge answers a key, value or pattern that is above its limit.
func tooLarge(c *Call, what string, size, limit int, hint string) {
	c.W.Error(replycode.TooLarge + " " + what + " is " + strconv.Itoa(size) + " bytes, limit " + strconv.Itoa(limit) + "; " + hint)
}

const (
	hintValue   = "raise max-value (ringcache cluster max-value SIZE) or store the value in parts"
	hintKey     = "use a shorter key"
	hintPattern = "use a shorter pattern"
)

// RefusedValue is a value that was too large to be stored.
type RefusedValue struct {
	Key  string
	Size int64
}

func (c *Call) valueTooLarge(key []byte, size int64) {
	c.Tx.Rejected(key, engine.CauseTooLarge)
	c.Refused = &RefusedValue{string(key), size}
	tooLarge(c, "value", int(size), c.Eng.MaxValue(), hintValue)
}

func (c *Call) entryTooLarge(key, value []byte) {
	if len(key) > c.Eng.MaxKey() {
		c.Tx.Rejected(key, engine.CauseTooLarge)
		tooLarge(c, "key", len(key), c.Eng.MaxKey(), hintKey)
	} else {
		c.valueTooLarge(key, int64(len(value)))
	}
}
