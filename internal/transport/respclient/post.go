package respclient

// Post sends a request to which the peer gives no reply, and reports whether the connection has taken it.
// It never waits, and dials nothing. A later Do on the same connection has to find out whether it arrived.
//
// A server may refuse any request with an error, which would be taken for the reply to the next one.
// So whoever posts must Forget the connection after an error reply, and share it with nobody.
func (p *Peers) Post(addr string, req []byte) bool {
	e, err := p.pool.endpoint(addr)
	if err != nil {
		return false
	}

	c := e.conn.Load()

	return c != nil && c.post(req)
}

func (c *Conn) post(req []byte) bool {
	c.mu.Lock()
	if c.refuse(0, len(req)) != nil {
		c.mu.Unlock()
		return false
	}

	if c.busy || c.direct == nil {
		c.out = append(c.out, req...)
		c.wakeWriter()
		return true
	}

	c.busy = true
	c.mu.Unlock()

	err := c.writeDirect(req)
	if err != nil {
		c.fail(err)
	}

	return err == nil
}
