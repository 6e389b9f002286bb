// Package textfile owns the decoding of text as editors save it: with a byte order
// mark, in UTF-16, or with the line ends of another system. It never interprets the text
// and keeps no state.
package textfile

import (
	"bytes"
	"encoding/binary"
	"os"
	"unicode/utf16"
)

// Read returns the content of a file, decoded.
func Read(name string) ([]byte, error) {
	text, err := os.ReadFile(name)
	return Decode(text), err
}

// Decode returns text in UTF-8 without a byte order mark, with LF between lines.
func Decode(text []byte) []byte {
	for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		if len(text) >= 2 && order.Uint16(text) == 0xfeff {
			units := make([]uint16, len(text)/2)
			for i := range units {
				units[i] = order.Uint16(text[2*i:])
			}
			text = []byte(string(utf16.Decode(units)))
		}
	}
	text = bytes.TrimPrefix(text, []byte("\ufeff"))
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	return bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
}
