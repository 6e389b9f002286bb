package cutover

import (
	"testing"
)

func TestSplitMSetThatFailsLeavesOldValues(t *testing.T) {
	o := newOp(pipeline("mset a 1 b 2")[0], 0)
	for _, failure := range []string{"OOM no room", "RCTOOLARGE value is 9 bytes"} {
		o.reply = errorReply("%s; 1 of 2 keys were stored", failure)
		if !o.mayHaveWritten() {
			t.Errorf("no delete follows %s", o.reply.Str)
		}
	}
}
