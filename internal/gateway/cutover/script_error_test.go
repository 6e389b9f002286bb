//go:build integration

package cutover

import "testing"

func TestScriptThatSaysNoScriptLeavesNoOldValue(t *testing.T) {
	newCaches(t).play(`
		new: set k before
		2: eval redis.call('set',KEYS[1],'after')return{err=ARGV[1]} 1 k NOSCRIPT_today => NOSCRIPT
		new: get k => nil`)
}
