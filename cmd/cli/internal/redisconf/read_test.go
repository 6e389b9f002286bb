package redisconf

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestAnyWordsAreReadBackAsWritten(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	const alphabet = "ax0 \t\r\n\"'\\#;-\x00\xa0\xc2\xff"

	for range 2000 {
		words := []string{"user"}
		for range random.IntN(4) {
			word := make([]byte, random.IntN(6))
			for i := range word {
				word[i] = alphabet[random.IntN(len(alphabet))]
			}
			words = append(words, string(word))
		}

		var s Source
		s.AddFile("f", []byte(Line(words...)))
		if len(s.Directives) != 1 || !slices.Equal(s.Directives[0].Args, words[1:]) {
			t.Fatalf("%q was read as %v", words, s)
		}
	}
}

func TestYAMLIsNotTakenForRedis(t *testing.T) {
	for _, text := range []string{"", "# port 1\n", "addr: a:1", "zone : a", "--- # a\nzone: a", "{zone: a}", "%YAML 1.2", "? zone\n: a"} {
		if Recognize("ring.conf", []byte(text)) {
			t.Errorf("%q", text)
		}
	}
}

func FuzzTranslate(f *testing.F) {
	f.Add("bind * -::1\nport 0\ntls-port 1\nsave 1 1\ndir x\nuser a on \">b c\" (~k +get)\nmaxmemory 0")
	f.Add("bind \"\"\nsave\n\"\"\nuser \"\"\nrequirepass 'a")

	f.Fuzz(func(t *testing.T, text string) {
		s := Source{includes: maxIncludes} // so that no file of the machine is read
		s.AddFile("f", []byte(text+"\nappendonly yes"))

		r := s.Translate(Context{Defaults: true, Addr: ":6379"})
		if !slices.ContainsFunc(r.Faults, func(f Fault) bool { return f.Name == "appendonly" && strings.HasPrefix(f.Where, "f:") }) {
			t.Errorf("the last line was not refused: %v", r.Faults)
		}
	})
}
