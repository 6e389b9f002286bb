package config

import (
	"os"
	"regexp"
	"testing"
)

func TestChartKeepsEverySecretOutOfItsConfigMap(t *testing.T) {
	template, err := os.ReadFile("../../../../deploy/helm/templates/_helpers.tpl")
	pattern := regexp.MustCompile(`regexMatch "(.+)" \$key`).FindSubmatch(template)
	if pattern == nil {
		t.Fatalf("the chart has no pattern for secrets: %v", err)
	}
	refused := regexp.MustCompile(string(pattern[1]))
	for _, k := range Keys() {
		if refused.MatchString(k.Name) != k.Secret {
			t.Errorf("%s: Secret is %v, but the chart refuses %s", k.Name, k.Secret, refused)
		}
	}
}
