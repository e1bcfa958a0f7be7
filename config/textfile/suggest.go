package textfile

import (
	"fmt"
	"strings"
)

// NearestName returns the name that is most similar to written, or "" if none is similar.
func NearestName(written string, names []string) string {
	best, bestDistance := "", max(2, len(written)/3)+1
	for _, n := range names {
		d := editDistance(written, n)
		if len(n) > 2 && (strings.HasPrefix(n, written) || strings.HasPrefix(written, n)) {
			d = 1
		}
		if d < bestDistance {
			best, bestDistance = n, d
		}
	}
	return best
}

// editDistance returns the Levenshtein distance between a and b.
func editDistance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			replace := diagonal
			if a[i] != b[j] {
				replace++
			}
			diagonal = row[j+1]
			row[j+1] = min(replace, diagonal+1, row[j]+1)
		}
	}
	return row[len(b)]
}

// DidYouMean returns the end of an error message that suggests the nearest name, or "" if none is similar.
func DidYouMean(written string, names []string) string {
	if n := NearestName(written, names); n != "" {
		return fmt.Sprintf("; did you mean %q?", n)
	}
	return ""
}
