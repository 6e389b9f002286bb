package proxy

import "testing"

func TestLoadedScriptWasMissingOnANewNode(t *testing.T) {
	t.Parallel()
	first := addNode(t)
	p := startProxy(t, Options{}, first.Addr)
	c := dial(t, p.Addr())

	flushed := c.do("SCRIPT LOAD return(1)")
	dial(t, first.Addr).want("SCRIPT FLUSH", "OK")
	loaded := c.do("SCRIPT LOAD return(2)")

	c.do(numbered("EVAL return(-%d) 1 k;", 1100)) // more than a node keeps
	c.want("EVALSHA "+loaded+" 1 k", "2")

	second := dial(t, addNode(t, first.Addr).Addr)
	eventually(t, "the new node has the script, and the flushed one is forgotten", func() bool {
		c.do("DBSIZE") // which looks for new nodes
		return second.do("SCRIPT EXISTS "+loaded) == "[1]" && len(p.sides[New].scripts.all()) == 1
	})
	second.want("SCRIPT EXISTS "+flushed, "[0]")

	c.want("SCRIPT FLUSH", "OK")
	if !p.sides[New].scripts.none() {
		t.Error("SCRIPT FLUSH has left a script in the proxy")
	}
}
