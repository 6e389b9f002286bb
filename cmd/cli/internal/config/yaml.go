package config

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"github.com/ringcache/ringcache/internal/node/setting"
)

// maxFile bounds the configuration file; a real one has a few dozen lines.
const maxFile = 1 << 20

// given is one value as a source gave it.
type given struct {
	key   *setting.Key
	text  string
	where string // fault position
	from  Origin

	directive string // of Redis, if it gave the value
}

// readYAML turns the text of a file into values. The file is one flat mapping
// of known keys; everything else is a fault with its line and column.
func readYAML(name string, text []byte) ([]given, Faults) {
	var faults Faults
	at := func(tk *token.Token) string {
		if tk == nil || tk.Position == nil {
			return name
		}
		return fmt.Sprintf("%s:%d:%d", name, tk.Position.Line, tk.Position.Column)
	}
	file, err := parser.ParseBytes(text, 0, parser.AllowDuplicateMapKey())
	if err != nil {
		fault := Fault{Where: name, What: err.Error(), Do: syntaxHint(text)}
		var syntax yaml.Error
		if errors.As(err, &syntax) {
			fault.Where, fault.What = at(syntax.GetToken()), "invalid YAML: "+syntax.GetMessage()
		}
		return nil, Faults{fault}
	}
	var root ast.Node
	for _, doc := range file.Docs {
		switch {
		case doc.Body == nil:
		case root != nil:
			return nil, Faults{{Where: at(doc.Body.GetToken()), What: "a second document", Do: "keep one document per file"}}
		default:
			root = doc.Body
		}
	}
	mapping, ok := root.(*ast.MappingNode)
	if root == nil {
		return nil, nil
	}
	if !ok {
		return nil, Faults{{Where: at(root.GetToken()), What: "the file is not a mapping", Do: syntaxHint(text)}}
	}
	var values []given
	lines := map[string]int{}
	for _, pair := range mapping.Values {
		tk := pair.Key.GetToken()
		key := lookup(tk.Value)
		if key == nil {
			faults = append(faults, unknownKey(at(tk), tk.Value))
			continue
		}
		if first, twice := lines[key.Name]; twice {
			faults = append(faults, Fault{Where: at(tk), Key: key.Name, What: fmt.Sprintf("given twice, first in line %d", first), Do: "remove one"})
			continue
		}
		lines[key.Name] = tk.Position.Line
		text, valueAt, err := scalar(pair.Value, key)
		if valueAt == nil {
			valueAt = tk
		}
		if err != nil {
			faults = append(faults, Fault{Where: at(valueAt), Key: key.Name, What: err.Error()})
			continue
		}
		values = append(values, given{key: key, text: text, where: at(valueAt), from: Origin(fmt.Sprintf("%s:%d", name, valueAt.Position.Line))})
	}
	return values, faults
}

// slips are common reasons why a file is not the YAML that was meant.
var slips = []struct {
	line   *regexp.Regexp
	advice string
}{
	{regexp.MustCompile(`^[^#]*\x{a0}`), "has a no-break space, as in text copied from a web page: replace it with a plain space"},
	{regexp.MustCompile(`^[^#"']*\[[[:xdigit:]:]+\]:`), `has an IPv6 address: put it in quotes, as in "[::1]:7001"`},
	{regexp.MustCompile(`^[a-z-]+:\S`), "needs a space after the colon"},
}

// syntaxHint says what to do about a file that is not a YAML mapping.
func syntaxHint(text []byte) string {
	for i, line := range strings.Split(string(text), "\n") {
		for _, s := range slips {
			if s.line.MatchString(line) {
				return fmt.Sprintf("line %d %s", i+1, s.advice)
			}
		}
	}
	return "write one `key: value` per line"
}

// scalar returns the text of a value and its place. A list key also takes a
// sequence, which becomes the form on one line. list is nil within one.
func scalar(n ast.Node, list *setting.Key) (string, *token.Token, error) {
	switch n := n.(type) {
	case *ast.StringNode:
		return n.Value, n.GetToken(), nil
	case *ast.LiteralNode:
		return strings.TrimSpace(n.Value.Value), n.GetToken(), nil
	case *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode, *ast.InfinityNode, *ast.NanNode:
		return n.GetToken().Value, n.GetToken(), nil
	case *ast.NullNode:
		return "", nil, errors.New("has no value; give one or remove the line")
	case *ast.SequenceNode:
		if list == nil || list.Separator == "" {
			break
		}
		items := make([]string, 0, len(n.Values))
		for _, v := range n.Values {
			item, at, err := scalar(v, nil)
			if err != nil {
				return "", at, err
			}
			if len(list.Items(item)) > 1 {
				if list.Secret {
					item = fmt.Sprint("item ", len(items)+1)
				}
				return "", at, fmt.Errorf("%q contains %q; give each item its own line", item, list.Separator)
			}
			items = append(items, item)
		}
		return strings.Join(items, list.Separator), n.GetToken(), nil
	}
	return "", n.GetToken(), errors.New("is not a single value; write it on one line")
}
