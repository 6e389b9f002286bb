package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

func TestPrintedRulesThatExceedTheirSettingSaySo(t *testing.T) {
	kind := controlapi.Rules{Setting: controlapi.SettingCompress}
	for i := range controlapi.MaxCompressRules + 1 {
		kind.Rules = append(kind.Rules, controlapi.Rule{Text: fmt.Sprint(i, ":*")})

		var out strings.Builder
		WriteRules(&out, []controlapi.Rules{kind})
		if strings.Contains(out.String(), "limit") != (i == controlapi.MaxCompressRules) {
			t.Fatal(out.String())
		}
	}
}
