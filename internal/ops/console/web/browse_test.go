package web

import "strings"

// browse runs as an operator, who may learn the names of keys but not their values.
func browse(b tab, c *cluster) {
	c.send("SET", "session:"+hostile, "line one\n"+hostile, "EX", "600")
	c.send("HSET", "session:42", "name", "李", "cart", hostile)
	b.press("7")
	b.shows("#prefixes", "item:", "2,000", "report:")
	b.shows("#key-list", "string", "1.5 KiB", "127.0.0.1:")
	rows := b.js("document.querySelectorAll('#key-list [data-row]').length")
	b.click("#more-keys")
	b.until("document.querySelectorAll('#key-list [data-row]').length > +a[0]", rows)
	b.click("#key-list td a")
	b.shows("#chosen-key", "Your user may not read", "Slot ")
	b.inspect("keys")
	b.follow("#prefixes", "session:")
	b.shows("#key-list", "<img src=x>", "min", "hash", "length 2")
	b.follow("#key-list", "<img")
	b.shows("#chosen-key", "Your user may not read")
	if text := b.js("$('main').textContent"); strings.Contains(text, "line one") {
		b.Errorf("an operator sees a value: %s", text)
	}

	here := b.js("location.hash")
	b.js("location = a[0]", c.cli("console"))
	b.shows("#user", "default")
	b.js("location.hash = a[0]", here)
	b.shows("#chosen-key pre", "line one", "<img src=x>")
	b.follow("#key-list", "session:42")
	b.shows("#chosen-key table", "李", "<img src=x>")
	b.inspect("keys-value")
	b.click("#key-list td:last-child a")
	b.shows(".headline", "It is there now")
	b.js("location = a[0]", c.cli("console", "--user", "li", "--password", "li-pw"))
	b.shows("#user", "li · operator")
}
