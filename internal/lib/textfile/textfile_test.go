package textfile

import "testing"

func TestTextIsReadAsEditorsSaveIt(t *testing.T) {
	for text, want := range map[string]string{
		"ä\n":                          "ä\n",
		"\ufeffä\r\n":                  "ä\n",
		"\xff\xfe\xe4\x00\r\x00\n\x00": "ä\n",
		"\xfe\xff\x00\xe4\x00\n":       "ä\n",
		"\xe4\x00a secret":             "\xe4\x00a secret",
		"a":                            "a",
	} {
		if got := string(Decode([]byte(text))); got != want {
			t.Errorf("%q was read as %q, want %q", text, got, want)
		}
	}
}
