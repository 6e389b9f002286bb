package exec

import "github.com/ringcache/ringcache/internal/glob"

// tooCostly replaces the reply since mark by an error if the pattern gave up.
func tooCostly(c *Call, p *glob.Pattern, mark int) bool {
	if p.Exhausted() {
		c.W.Buf = c.W.Buf[:mark]
		tooLarge(c, "a pattern that backtracks this much", len(p.Text()), glob.MaxPattern, hintPattern)
	}
	return p.Exhausted()
}
