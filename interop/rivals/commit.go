package main

import (
	"cmp"
	"slices"
	"strings"
)

// savedIn has the commit that saved a study's results, for those that do not name their own.
var savedIn = map[string]string{
	"policies":         "767df42d",
	"full":             "5241f24d",
	"real-size":        "5241f24d",
	"bad-moments":      "4bc3d050",
	"cost-full":        "5241f24d",
	"cost-room":        "5241f24d",
	"overload-250":     "15bbe44a",
	"overload-100":     "15bbe44a",
	"overload-25":      "5241f24d",
	"starved":          "15bbe44a",
	"nodes-3":          "15bbe44a",
	"nodes-48":         "5241f24d",
	"nodes-48-tls":     "5241f24d",
	"nodes-48-rolling": "15bbe44a",
}

// commits names the code that a study has measured.
func (o outcome) commits() string {
	var all []string
	for _, runs := range o.runs {
		for _, r := range runs {
			all = append(all, cmp.Or(r.Commit, savedIn[o.name]))
		}
	}
	slices.Sort(all)

	return strings.Join(slices.Compact(all), ", ")
}
