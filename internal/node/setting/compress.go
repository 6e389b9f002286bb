package setting

import (
	"fmt"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
)

func compressRules(p *[]string) Kind {
	k := Kind{Type: "rules", Limit: fmt.Sprintf("up to %d, each a prefix followed by *", controlapi.MaxCompressRules), Separator: ";"}
	verbatim := func(item string) (string, string, error) { return item, item, nil }

	return list(k, p, verbatim).checked(func() error {
		if len(*p) > controlapi.MaxCompressRules {
			return fmt.Errorf("there are %d rules, limit %d; use shorter prefixes", len(*p), controlapi.MaxCompressRules)
		}

		for _, text := range *p {
			pattern, err := keypattern.Parse(text)
			if err != nil {
				return fmt.Errorf("%w; semicolons separate rules", err)
			}

			// Whoever writes "on" or "zstd" here would otherwise get a rule for the key of that name.
			if !pattern.Prefix {
				return fmt.Errorf("%.64q is no prefix; write one like product:*, or * for all keys, or nothing to turn compression off", text)
			}
		}
		return nil
	})
}
