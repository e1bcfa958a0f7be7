package store

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"

	"dragoman/bridge/history"
)

// The call history has an inverted index, so that a search reads one index range in the order of its results. A
// range of names would have to be sorted, and would depend on the database's collation. The terms are stored, so
// their definition must not change.
const (
	minTermBytes = 3 // of an incomplete word: three Latin letters, or one Chinese character
	maxTermRunes = 16
	maxTermWords = 6 // the number of words at which terms start
	termPeriod   = 15 * time.Minute
)

func hashTerm(text string) int64 {
	sum := sha256.Sum256([]byte(text))
	return int64(binary.BigEndian.Uint64(sum[:]) >> 1)
}

// foldName removes differences of case, Unicode normal form and white space.
func foldName(name string) string {
	return strings.Join(strings.Fields(cases.Fold().String(norm.NFKD.String(name))), " ")
}

// normalizeName also removes accents and punctuation. The result is valid UTF-8, and has none of the special
// characters of LIKE.
func normalizeName(name string) string {
	return strings.Join(strings.Fields(strings.Map(func(r rune) rune {
		switch {
		case r >= 0x300 && r <= 0x36f, unicode.Is(unicode.Cf, r): // combining accents and invisible characters
			return -1
		case r == 'ı': // the Turkish lower case of I
			return 'i'
		case unicode.In(r, unicode.P, unicode.Sm, unicode.Cc):
			return ' '
		}
		return r
	}, foldName(name))), " ")
}

// truncateTerm returns the indexed part of a normalized name.
func truncateTerm(words string) string {
	runes := []rune(words)
	return strings.TrimSpace(string(runes[:min(len(runes), maxTermRunes)]))
}

func nameTerm(words string) int64 { return hashTerm(truncateTerm(words)) }

func periodTerm(t time.Time) int64 {
	return hashTerm("@" + strconv.FormatInt(t.Truncate(termPeriod).Unix(), 10))
}

// skipWord removes the first word. A Chinese character counts as a word, because such names have no spaces.
func skipWord(words string) string {
	if r, size := utf8.DecodeRuneInString(words); unicode.Is(unicode.Han, r) {
		return strings.TrimSpace(words[size:])
	}
	_, rest, _ := strings.Cut(words, " ")
	return rest
}

// callTerms returns the terms of a record: the substrings of its normalized name that start with a word, and the
// periods in which its session ran.
func callTerms(words string, joined, until time.Time) (terms []int64) {
	for n, more := 0, true; more && n < maxTermWords; n++ {
		text := truncateTerm(words) + " "
		for i, r := range text {
			if i >= minTermBytes || r == ' ' {
				terms = append(terms, nameTerm(text[:i]))
			}
		}
		words = skipWord(words)
		more = words != ""
	}
	for t := joined.Truncate(termPeriod); !t.After(until) && t.Sub(joined) <= history.MaxDuration; t = t.Add(termPeriod) {
		terms = append(terms, periodTerm(t))
	}
	slices.Sort(terms)
	return slices.Compact(terms)
}
