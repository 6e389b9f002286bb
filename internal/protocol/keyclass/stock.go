package keyclass

import (
	"fmt"
	"slices"
	"strings"
)

const (
	// StockName is the name of the stock class. A user's class of this name replaces it.
	StockName = "sessions"
	// StockOff is the item of a setting that removes the stock class.
	StockOff = StockName + " off"

	// stockText has the default prefixes of the session stores that docs/develop/frameworks.md lists.
	stockText = StockName + " high PHPREDIS_SESSION:* :1:django.contrib.sessions.* _session_id:* rack:session:* sess:* " +
		"spring:session:* PHPREDIS_CLUSTER_SESSION:* memc.sess.key.* sf_s* sf2s* session:* 2::*"
)

// ParseSetting is ParseAll for a node's configuration. The stock class comes last, unless a line replaces or removes it.
func ParseSetting(lines []string) ([]Class, error) {
	stated := slices.DeleteFunc(slices.Clone(lines), isStockOff)
	if (len(stated) == 1) && slices.Contains([]string{"off", "none", "no", "false"}, strings.ToLower(stated[0])) {
		return nil, fmt.Errorf("%q is no class; to remove the stock class, write %s", stated[0], StockOff)
	}

	classes, err := ParseAll(stated)
	if err != nil {
		return nil, err
	}

	replaced := slices.ContainsFunc(classes, func(c Class) bool { return c.Name == StockName })
	if replaced || (len(stated) < len(lines)) {
		return classes, nil
	}

	stock, err := Parse(stockText)
	stock.Stock = true

	return append(classes, stock), err
}

func isStockOff(line string) bool {
	return strings.EqualFold(strings.Join(strings.Fields(line), " "), StockOff)
}

// Stated returns the classes without the stock one.
func Stated(classes []Class) []Class {
	return slices.DeleteFunc(slices.Clone(classes), func(c Class) bool { return c.Stock })
}
