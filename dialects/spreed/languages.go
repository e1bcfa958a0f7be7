package spreed

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// maxLanguages is the maximum number of languages read from an Accept-Language header.
const maxLanguages = 20

// parseLanguages parses an Accept-Language header (RFC 9110, 12.5.4). It returns the most preferred language
// first, in lower case to match the names of the client's translations.
func parseLanguages(accepted string) []string {
	type language struct {
		name    string
		quality float64
	}
	var all []language
	for part := range strings.SplitSeq(accepted, ",") {
		name, q, weighed := strings.Cut(part, ";")
		l := language{strings.ToLower(strings.TrimSpace(name)), 1}
		if value, ok := strings.CutPrefix(strings.TrimSpace(q), "q="); weighed && ok {
			if quality, err := strconv.ParseFloat(value, 64); err == nil {
				l.quality = quality
			}
		}
		if l.name != "" && l.name != "*" && l.quality > 0 && len(all) < maxLanguages {
			all = append(all, l)
		}
	}
	slices.SortStableFunc(all, func(a, b language) int { return cmp.Compare(b.quality, a.quality) })
	names := make([]string, 0, len(all))
	for _, l := range all {
		names = append(names, l.name)
	}
	if len(names) == 0 {
		return []string{"en"}
	}
	return names
}
