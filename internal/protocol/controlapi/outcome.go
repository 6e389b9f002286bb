package controlapi

import (
	"errors"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// CodedError is an error that begins with its reply code, and is sent as it is.
type CodedError string

func (e CodedError) Error() string { return string(e) }

// WriteOutcome appends an error, OK for a nil value, or the value. An error gets the code ERR unless
// it is a CodedError.
func WriteOutcome(w *resp.Writer, value any, err error) {
	switch {
	case errors.As(err, new(CodedError)):
		w.Error(err.Error())
	case err != nil:
		w.Error("ERR " + err.Error())
	case value == nil:
		w.Simple("OK")
	default:
		Write(w, value)
	}
}
