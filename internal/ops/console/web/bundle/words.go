//go:build bundle

package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"strings"

	"github.com/evanw/esbuild/pkg/api"
)

// wordsModule exports the same object as words.json, from a text for each column.
const wordsModule = `const [names, en, zh] = %s.map(column => column.split('\n'))
export default Object.fromEntries(names.map((name, i) => [name, [en[i], zh[i]]]))`

// wordsByLanguage keeps each language of words.json together, because gzip does worse where they alternate.
func wordsByLanguage() api.Plugin {
	load := func(file api.OnLoadArgs) (api.OnLoadResult, error) {
		columns, err := readColumns(file.Path)
		return api.OnLoadResult{Contents: new(fmt.Sprintf(wordsModule, columns)), Loader: api.LoaderJS}, err
	}

	return api.Plugin{Name: "words", Setup: func(b api.PluginBuild) { b.OnLoad(api.OnLoadOptions{Filter: `words\.json$`}, load) }}
}

// readColumns returns the three texts as JSON. The order stays, since the first "said." that fits a message wins.
func readColumns(path string) ([]byte, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}

	in := json.NewDecoder(bytes.NewReader(text))
	if _, err := in.Token(); err != nil { // the opening brace
		return nil, err
	}

	var names, en, zh []string
	for in.More() {
		name, err := in.Token()
		if err != nil {
			return nil, err
		}

		var pair [2]string
		if err := in.Decode(&pair); err != nil || strings.Contains(pair[0]+pair[1], "\n") {
			return nil, fmt.Errorf("the word %v must be two texts without a line break", name)
		}

		names = append(names, fmt.Sprint(name))
		en = append(en, pair[0])
		zh = append(zh, pair[1])
	}

	return json.Marshal([]string{strings.Join(names, "\n"), strings.Join(en, "\n"), strings.Join(zh, "\n")})
}
