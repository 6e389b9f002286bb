package resp

// maxPeekedKey keeps PeekKeys from returning scripts, which stand where other commands have a key.
const maxPeekedKey = 256

// PeekKeys fills dst with the first argument, usually a key, of each unparsed command at the start
// of buf, and returns the length of those commands.
//
// The result is only a hint and points into buf. No limits are checked, and it stops at anything
// but a complete array of bulk strings.
func PeekKeys(dst [][]byte, buf []byte) (_ [][]byte, n int) {
	for len(dst) < cap(dst) {
		b := buf[n:]
		args, at := shortHeader(b, '*')
		if at == 0 || args == 0 {
			break
		}
		for i := range args {
			length, size := shortHeader(b[at:], '$')
			end := at + size + length
			if size == 0 || end+2 > len(b) {
				return dst, n
			}
			if i == 1 && length <= maxPeekedKey {
				dst = append(dst, b[at+size:end])
			}
			at = end + 2
		}
		n += at
	}
	return dst, n
}

// shortHeader reads mark, a number of up to six digits and the line end; size is 0
// if b does not begin like that.
func shortHeader(b []byte, mark byte) (v, size int) {
	if len(b) < 4 || b[0] != mark {
		return 0, 0
	}
	for i := 1; i < min(len(b)-1, 8); i++ {
		c := b[i] - '0'
		if c > 9 {
			if b[i] == '\r' && b[i+1] == '\n' && i > 1 {
				return v, i + 2
			}
			return 0, 0
		}
		v = v*10 + int(c)
	}
	return 0, 0
}
